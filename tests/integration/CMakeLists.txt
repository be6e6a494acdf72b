# Real processes on loopback: a cluster of ringfortd that the test starts, breaks and accounts for.
if(TARGET ringfortd AND TARGET ringfort_sdk AND TARGET ringfort_bench)
  add_library(ringfort_local_cluster STATIC local_cluster.cc)
  target_include_directories(ringfort_local_cluster PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(ringfort_local_cluster PUBLIC ringfort_chaos ringfort_sdk)
  target_compile_definitions(ringfort_local_cluster PRIVATE RINGFORTD="$<TARGET_FILE:ringfortd>")
  add_dependencies(ringfort_local_cluster ringfortd)
  ringfort_compile_options(ringfort_local_cluster)

  # What follows the name goes to ringfort_test.
  function(integration_test name)
    ringfort_test(integration_${name} SOURCES ${name}_test.cc
      LINKS ringfort_local_cluster ringfort_bench ringfort_net ringfort_wire TIMEOUT 300 ${ARGN})
  endfunction()
  foreach(test addresses bad_input damaged_data full_disk loops lost_directory old_copy recovery snapshot verify)
    integration_test(${test} SCHEDULE WAITS)
  endforeach()
  integration_test(trust SCHEDULE WAITS TIMED_CASES WhatIsGrantedHoldsWithinASecond ATokenOpensOnlyItsOwnKeys)
  foreach(test accounting growth many_tables)
    integration_test(${test} SCHEDULE WAITS)
    ringfort_schedule(COMPUTES integration_${test})  # Their nodes do.
  endforeach()
  foreach(test cut_links deadlines faulty_disk http_pages load load_figures malformed memory names polite_stop process
               session_flood)
    integration_test(${test} SCHEDULE TIMED)
  endforeach()
  target_link_libraries(integration_verify PRIVATE ringfort_ctl ringfort_rocks)
  target_link_libraries(integration_trust PRIVATE ringfort_tls ringfort_wal)
  target_link_libraries(integration_old_copy PRIVATE ringfort_ctl)
  target_link_libraries(integration_recovery PRIVATE ringfort_ctl)
  add_dependencies(integration_faulty_disk ringfort_machine_shim)
  target_compile_definitions(integration_faulty_disk PRIVATE
    RINGFORT_MACHINE_SHIM="$<TARGET_FILE:ringfort_machine_shim>")
  add_subdirectory(languages)
endif()
