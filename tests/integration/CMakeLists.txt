# Real processes on loopback: a cluster of ringfortd that the test starts, breaks and accounts for.
if(TARGET ringfortd AND TARGET ringfort_sdk AND TARGET ringfort_bench)
  add_library(ringfort_local_cluster STATIC local_cluster.cc)
  target_include_directories(ringfort_local_cluster PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(ringfort_local_cluster PUBLIC ringfort_chaos ringfort_sdk)
  target_compile_definitions(ringfort_local_cluster PRIVATE RINGFORTD="$<TARGET_FILE:ringfortd>")
  add_dependencies(ringfort_local_cluster ringfortd)
  ringfort_compile_options(ringfort_local_cluster)

  foreach(test accounting addresses deadlines bad_input names malformed lost_directory old_copy damaged_data full_disk
               faulty_disk http_pages snapshot growth load load_figures many_tables memory polite_stop process recovery session_flood verify
               cut_links loops trust)
    ringfort_test(integration_${test}
      SOURCES ${test}_test.cc
      LINKS ringfort_local_cluster ringfort_bench ringfort_net ringfort_wire
      TIMEOUT 300 SERIAL)
    list(APPEND programs integration_${test})
  endforeach()
  ringfort_share_headers(PROGRAMS ${programs} HEADERS <gmock/gmock.h> <filesystem> <fstream> <thread> local_cluster.h)
  # These mostly wait, and measure no time: they share the machine, unless a sanitizer needs all of it.
  if(NOT RINGFORT_SANITIZE)
    foreach(test accounting addresses bad_input damaged_data full_disk growth loops lost_directory many_tables old_copy
                 recovery snapshot trust verify)
      set_tests_properties(integration_${test} PROPERTIES RUN_SERIAL FALSE)
    endforeach()
    # But for these cases.
    set(timed "*.WhatIsGrantedHoldsWithinASecond:*.ATokenOpensOnlyItsOwnKeys")
    set_tests_properties(integration_trust PROPERTIES ENVIRONMENT "GTEST_FILTER=-${timed}")
    add_test(NAME integration_trust_timed COMMAND integration_trust --gtest_filter=${timed})
    set_tests_properties(integration_trust_timed PROPERTIES LABELS integration TIMEOUT 300 RUN_SERIAL TRUE)
  endif()
  target_link_libraries(integration_verify PRIVATE ringfort_ctl ringfort_rocks)
  target_link_libraries(integration_trust PRIVATE ringfort_tls ringfort_wal)
  target_link_libraries(integration_old_copy PRIVATE ringfort_ctl)
  target_link_libraries(integration_recovery PRIVATE ringfort_ctl)
  add_dependencies(integration_faulty_disk ringfort_machine_shim)
  target_compile_definitions(integration_faulty_disk PRIVATE
    RINGFORT_MACHINE_SHIM="$<TARGET_FILE:ringfort_machine_shim>")
  add_subdirectory(languages)
endif()
