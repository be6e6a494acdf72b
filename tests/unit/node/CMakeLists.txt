ringfort_test(unit_node
  SOURCES begin_test.cc claims_test.cc cluster_clock_test.cc feature_level_test.cc bootstrap_test.cc full_disk_test.cc gather_test.cc graceful_shutdown_test.cc group_commit_test.cc inbox_test.cc liveness_test.cc log_compactor_test.cc moved_peers_test.cc
          follower_applies_test.cc log_writes_test.cc loop_set_test.cc old_copy_test.cc point_requests_test.cc request_rights_test.cc
          recovery_test.cc removed_test.cc replicas_test.cc request_check_test.cc role_news_test.cc quiescence_test.cc stall_limit_test.cc sync_history_test.cc
  LINKS ringfort_node ringfort_sim)
