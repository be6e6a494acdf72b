ringfort_test(unit_client SCHEDULE FILLS
  SOURCES call_pool_test.cc call_trace_test.cc engine_test.cc fake_cluster.cc frontend_test.cc intake_test.cc messages_test.cc meta_test.cc replica_reads_test.cc searches_test.cc sequence_window_test.cc
          sessions_test.cc timer_wheel_test.cc window_test.cc write_batcher_test.cc
  LINKS ringfort_client)
