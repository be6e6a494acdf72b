ringfort_test(unit_raft SCHEDULE FILLS
  SOURCES cluster.cc cluster_chaos.cc cluster_network.cc cluster_operator.cc cluster_test.cc
    cluster_trace.cc invariants.cc log_test.cc members_test.cc quorum_test.cc
    raft_test.cc recovery_test.cc simulated_disk.cc vote_lockout_test.cc
  LINKS ringfort_raft)
