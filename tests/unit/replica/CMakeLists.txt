ringfort_test(unit_replica SCHEDULE FILLS
  SOURCES apply_lag_test.cc apply_window_test.cc batch_test.cc bounded_reads_test.cc commands.cc damage_test.cc exactly_once_test.cc expiry_test.cc hot_keys_test.cc install_test.cc liveness_cell_test.cc load_meter_test.cc lone_replica.cc membership_test.cc opening_rate_test.cc long_read_test.cc point_get_test.cc point_put_test.cc random_requests_test.cc
    reader_test.cc recovery_test.cc replay_spread_test.cc replica_requests_test.cc replica_sync_test.cc sessions_test.cc shard_clock_test.cc shard_model.cc
    snapshot_orders_test.cc snapshot_rate_limiter_test.cc snapshot_receiver_test.cc snapshot_sender_test.cc snapshot_transfer_test.cc
    snapshot_world.cc state_machine_random_test.cc state_machine_test.cc verify_test.cc write_backlog_test.cc
    ../rocks/scratch_dir.cc
  LINKS ringfort_replica ringfort_rocks ringfort_sim ringfort_wire)
