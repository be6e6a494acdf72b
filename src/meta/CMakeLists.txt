ringfort_library(meta
  SOURCES access_changes.cc changes.cc chronicle.cc cut_links.cc entries.cc events.cc move_stage.cc move_steps.cc meta_primary.cc moved_nodes.cc operator_requests.cc plan.cc reconciler.cc reports.cc
    slow_disks.cc summary.cc upgrade.cc void_copies.cc
  LINKS ringfort_auth ringfort_base ringfort_env ringfort_features ringfort_proto ringfort_raft ringfort_replica ringfort_ring
        ringfort_storage ringfort_wire)
