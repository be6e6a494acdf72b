ringfort_library(node
  SOURCES answers.cc begin.cc bootstrap.cc cluster_clock.cc graceful_shutdown.cc identity_keeper.cc liveness.cc liveness_following.cc log_compactor.cc
          log_trim.cc map_link.cc messages.cc meta_contact.cc meta_recovery.cc moved_peers.cc new_beginning.cc node.cc old_copy.cc peer_book.cc
          replica_loader.cc replicas.cc reporter.cc request_check.cc request_rights.cc requests.cc seen_lives.cc shard_loop.cc
          shard_loop_peers.cc shard_loop_timers.cc shard_recovery.cc status_queue.cc unused_data.cc void_copies.cc
  LINKS ringfort_auth ringfort_base ringfort_env ringfort_features ringfort_meta ringfort_proto ringfort_raft ringfort_replica ringfort_ring
        ringfort_storage ringfort_wire)
