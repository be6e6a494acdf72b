# Alerts of a Ringfort cluster that are worth waking somebody for. The metrics: metrics.md.
groups:
  - name: ringfort
    rules:
      - alert: RingfortNodeDown
        expr: up{job="ringfort"} == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: "Start it again. The cluster serves as long as a majority of each shard's nodes runs: see ringfortctl doctor."
      - alert: RingfortNoPrimary
        expr: ringfort_replicas_without_primary > 0
        for: 30s
        annotations:
          summary: "{{ $value }} shards on {{ $labels.instance }} have no primary"
          runbook: "Reads and writes of these shards wait; for the meta group, repairs and changes of the cluster do. ringfortctl doctor says which nodes they lack."
      - alert: RingfortCommitStuck
        expr: ringfort_commit_wait_seconds > 5
        for: 10s
        annotations:
          summary: "a shard led by {{ $labels.instance }} commits nothing"
          runbook: "A majority does not acknowledge. Look at the other nodes' disks and at the network between them."
      - alert: RingfortStoreStuck
        expr: max without(property) (ringfort_store_figure{property=~"num-running-flushes|is-write-stopped"}) > 0 and changes(ringfort_flushed_bytes_total[2m]) == 0
        for: 1m
        annotations:
          summary: "RocksDB on {{ $labels.instance }} flushes nothing any more"
          runbook: "It hands its shards over, and its log grows. If its disk answers and has room, restart the node."
      - alert: RingfortDiskFull
        expr: ringfort_disk_full > 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} refuses puts: its disk is full"
          runbook: "Make room, delete entries, or add a node: ringfortctl node --help."
      - alert: RingfortDiskFillsUp
        # The disk with the least room may be a small one for the log, which does not grow.
        expr: >-
          predict_linear(ringfort_disk_free_bytes[1h], 6 * 3600) < ringfort_disk_reserve_bytes
          or predict_linear(ringfort_disk_spare_bytes[1h], 6 * 3600) < 0
        for: 30m
        annotations:
          summary: "the disk of {{ $labels.instance }} is full within six hours"
          runbook: "Make room, or add a node, before puts are refused."
      - alert: RingfortDamagedData
        expr: ringfort_replicas_damaged > 0
        for: 10m
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} cannot be read, and are not repaired yet"
          runbook: "Repairs happen by themselves. ringfortctl doctor says what this one waits for; check the disk."
      - alert: RingfortSlowDisk
        expr: histogram_quantile(0.99, rate(ringfort_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        annotations:
          summary: "one sync in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          runbook: "Each put waits for the disks of a majority. See what else writes to this disk, or replace it."
      - alert: RingfortCertificateEnds
        expr: ringfort_certificate_expires_in_seconds < 21 * 86400
        annotations:
          summary: "the certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          runbook: "Put a new one into its --tls directory: ringfortctl help certs node. Those of clients that were made with it end, too."
