add_library(ringfort_sim_cluster STATIC
  degraded_phase.cc faults.cc hostile_peers.cc lies.cc local_caller.cc moves.cc network.cc operator.cc
  recoveries.cc short_run.cc simulated_client.cc simulated_node.cc stranger.cc upgrades.cc watch.cc world.cc)
target_include_directories(ringfort_sim_cluster PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(ringfort_sim_cluster PUBLIC
  ringfort_client ringfort_net ringfort_node ringfort_sim ringfort_sim_checkers ringfort_jemalloc)
ringfort_compile_options(ringfort_sim_cluster)

# Its own objects: tests/sim/mistakes makes a simulator of them, too.
add_library(ringfort_sim_main OBJECT main.cc)
target_link_libraries(ringfort_sim_main PRIVATE ringfort_sim_cluster gflags)
ringfort_compile_options(ringfort_sim_main)
ringfort_optimize_less(ringfort_sim_main -O1)
ringfort_program(ringfort-sim
  SOURCES $<TARGET_OBJECTS:ringfort_sim_main>
  LINKS ringfort_sim_cluster gflags)

# Small parts: with a low priority, or under a sanitizer, one case takes a good share of a part's time.
ringfort_test(sim_cluster
  SOURCES cluster_test.cc
  LINKS ringfort_sim_cluster
  SCHEDULE FILLS
  PARTS 22)
