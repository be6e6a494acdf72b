add_library(ringfort_sim_checkers STATIC
  acknowledgements.cc commit_rule.cc election_safety.cc heartbeat_reports.cc history.cc leader_completeness.cc
  link_order.cc log_matching.cc old_copies.cc said_is_stored.cc state_machine_safety.cc)
target_include_directories(ringfort_sim_checkers PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(ringfort_sim_checkers PUBLIC
  ringfort_env ringfort_proto ringfort_raft ringfort_storage ringfort_sim)
ringfort_compile_options(ringfort_sim_checkers)

ringfort_test(sim_checkers
  SOURCES checkers_test.cc history_test.cc
  LINKS ringfort_sim_checkers)
