ringfort_library(replica
  SOURCES apply.cc apply_window.cc bounded_reads.cc damage.cc hot_keys.cc load_meter.cc members.cc opening_rate.cc operations.cc read_queue.cc reader.cc reads.cc
    recovery.cc repair.cc replay_spread.cc replica.cc requests.cc seeding.cc sessions.cc shard_checksummer.cc snapshot_rate_limiter.cc snapshot_receiver.cc
    snapshot_sender.cc snapshots.cc state_machine.cc write_backlog.cc write_hash.cc write_queue.cc writes.cc
  LINKS ringfort_base ringfort_containers ringfort_env ringfort_features ringfort_proto ringfort_raft ringfort_storage ringfort_wire)
