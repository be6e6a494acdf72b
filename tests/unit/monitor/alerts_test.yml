# Each alert of src/monitor/alerts.yml fires when it should, and not before.
rule_files: [../../../src/monitor/alerts.yml]
evaluation_interval: 10s
tests:
  - interval: 10s
    input_series:
      - {series: 'up{job="ringfort", instance="a"}', values: '1 1 0x20'}
      - {series: 'ringfort_replicas_without_primary{instance="a"}', values: '0 0 3x20'}
      - {series: 'ringfort_commit_wait_seconds{instance="a"}', values: '0 6x20'}
      - {series: 'ringfort_disk_free_bytes{instance="a"}', values: '1100x20'}  # Not yet enough to take puts again.
      - {series: 'ringfort_disk_full{instance="a"}', values: '1x20'}
      - {series: 'ringfort_disk_reserve_bytes{instance="a"}', values: '1000x20'}
    alert_rule_test:
      - {eval_time: 40s, alertname: RingfortNodeDown}
      - {eval_time: 40s, alertname: RingfortNoPrimary}
      - eval_time: 90s
        alertname: RingfortNodeDown
        exp_alerts:
          - exp_labels: {job: ringfort, instance: a}
            exp_annotations:
              summary: "a does not answer"
              runbook: "Start it again. The cluster serves as long as a majority of each shard's nodes runs: see ringfortctl doctor."
      - eval_time: 60s
        alertname: RingfortNoPrimary
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "3 shards on a have no primary"
              runbook: "Reads and writes of these shards wait; for the meta group, repairs and changes of the cluster do. ringfortctl doctor says which nodes they lack."
      - eval_time: 30s
        alertname: RingfortCommitStuck
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "a shard led by a commits nothing"
              runbook: "A majority does not acknowledge. Look at the other nodes' disks and at the network between them."
      - eval_time: 90s
        alertname: RingfortDiskFull
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "a refuses puts: its disk is full"
              runbook: "Make room, delete entries, or add a node: ringfortctl node --help."
  # A large disk for the data fills up beside a small one for the log; on b it grows slowly.
  - interval: 1m
    input_series:
      - {series: 'ringfort_disk_free_bytes{instance="a"}', values: '5000x120'}
      - {series: 'ringfort_disk_reserve_bytes{instance="a"}', values: '1000x120'}
      - {series: 'ringfort_disk_spare_bytes{instance="a"}', values: '30000-100x120'}
      - {series: 'ringfort_disk_spare_bytes{instance="b"}', values: '30000-10x120'}
    alert_rule_test:
      - eval_time: 45m
        alertname: RingfortDiskFillsUp
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "the disk of a is full within six hours"
              runbook: "Make room, or add a node, before puts are refused."
  - interval: 1m
    input_series:
      - {series: 'ringfort_disk_free_bytes{instance="a"}', values: '100000-100x120'}
      - {series: 'ringfort_disk_reserve_bytes{instance="a"}', values: '70000x120'}
      - {series: 'ringfort_replicas_damaged{instance="a"}', values: '2x120'}
      - {series: 'ringfort_certificate_expires_in_seconds{instance="a"}', values: '1814400x9 1728000x9'}
      - {series: 'ringfort_log_sync_duration_seconds_bucket{instance="a", le="0.1"}', values: '0+0x120'}
      - {series: 'ringfort_log_sync_duration_seconds_bucket{instance="a", le="0.2"}', values: '0+100x120'}
      - {series: 'ringfort_log_sync_duration_seconds_bucket{instance="a", le="+Inf"}', values: '0+100x120'}
    alert_rule_test:
      - eval_time: 45m
        alertname: RingfortDiskFillsUp
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "the disk of a is full within six hours"
              runbook: "Make room, or add a node, before puts are refused."
      - {eval_time: 5m, alertname: RingfortDamagedData}
      - eval_time: 15m
        alertname: RingfortDamagedData
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "2 replicas on a cannot be read, and are not repaired yet"
              runbook: "Repairs happen by themselves. ringfortctl doctor says what this one waits for; check the disk."
      - eval_time: 20m
        alertname: RingfortSlowDisk
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "one sync in a hundred takes 199ms on a"
              runbook: "Each put waits for the disks of a majority. See what else writes to this disk, or replace it."
      - {eval_time: 5m, alertname: RingfortCertificateEnds}
      - eval_time: 15m
        alertname: RingfortCertificateEnds
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "the certificate of a ends in 20d 0h 0m 0s"
              runbook: "Put a new one into its --tls directory: ringfortctl help certs node. Those of clients that were made with it end, too."
  - interval: 30s
    input_series:  # a is stuck, b always busy, c idle.
      - {series: 'ringfort_store_figure{instance="a", property="num-running-flushes"}', values: '0 0 1x10'}
      - {series: 'ringfort_flushed_bytes_total{instance="a"}', values: '0 100x11'}
      - {series: 'ringfort_store_figure{instance="b", property="num-running-flushes"}', values: '1x12'}
      - {series: 'ringfort_flushed_bytes_total{instance="b"}', values: '0+100x12'}
      - {series: 'ringfort_store_figure{instance="c", property="num-running-flushes"}', values: '0x12'}
      - {series: 'ringfort_flushed_bytes_total{instance="c"}', values: '100x12'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RingfortStoreStuck}
      - eval_time: 4m
        alertname: RingfortStoreStuck
        exp_alerts:
          - exp_labels: {instance: a}
            exp_annotations:
              summary: "RocksDB on a flushes nothing any more"
              runbook: "It hands its shards over, and its log grows. If its disk answers and has room, restart the node."
