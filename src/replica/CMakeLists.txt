ringfort_library(replica
  SOURCES apply.cc apply_window.cc bounded_reads.cc damage.cc hot_keys.cc load_meter.cc members.cc opening_rate.cc operations.cc read_queue.cc reader.cc reads.cc
    recovery.cc repair.cc replay_spread.cc replica.cc requests.cc seeding.cc sessions.cc shard_checksummer.cc snapshot_rate_limiter.cc snapshot_receiver.cc
    snapshot_sender.cc snapshots.cc state_machine.cc write_backlog.cc write_hash.cc write_queue.cc writes.cc
  LINKS ringfort_base ringfort_containers ringfort_env ringfort_features ringfort_proto ringfort_raft ringfort_storage ringfort_wire)
# With many files in one unit, GCC's own limit ends its inlining before it comes to the apply (decision 0080).
# Precompiled headers would bring that limit back.
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT RINGFORT_SANITIZE)
  target_compile_options(ringfort_replica PRIVATE --param=inline-unit-growth=150)
  set_target_properties(ringfort_replica PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
endif()
