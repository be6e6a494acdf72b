# The scripts that a newcomer types, typed by tests, with the binaries of this build.
if(TARGET ringfortd AND TARGET ringfortctl AND TARGET ringfort-bench)
  add_test(NAME build_script
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/build_test.py ${PROJECT_SOURCE_DIR})
  add_test(NAME cluster_script
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/cluster_test.py ${PROJECT_SOURCE_DIR})
  add_test(NAME readme_tour
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/readme_tour_test.py ${PROJECT_SOURCE_DIR})
  add_test(NAME bench_program
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/bench_test.py ${PROJECT_SOURCE_DIR} BenchTest)
  add_test(NAME bench_script
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/bench_test.py ${PROJECT_SOURCE_DIR} ScriptTest)
  add_test(NAME bench_script_timed
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/bench_test.py ${PROJECT_SOURCE_DIR} TimedTest)
  add_test(NAME on_a_terminal
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/terminal_test.py ${PROJECT_SOURCE_DIR})
  if(NOT RINGFORT_SANITIZE)
    set(python_package ${PROJECT_BINARY_DIR}/python)
  endif()
  add_test(NAME tools_on_a_cluster
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tools_test.py ${PROJECT_SOURCE_DIR} ${python_package})
  add_test(NAME quickstart COMMAND ${PROJECT_SOURCE_DIR}/scripts/quickstart)
  # Those of cluster-configs/local-3.textproto.
  set(on_fixed_ports bench_program bench_script bench_script_timed on_a_terminal readme_tour quickstart tools_on_a_cluster)
  # One after the other they take minutes, so by their cost they begin early.
  set_tests_properties(${on_fixed_ports} PROPERTIES RESOURCE_LOCK fixed_ports COST 500)
  set_tests_properties(${on_fixed_ports} build_script cluster_script PROPERTIES LABELS integration TIMEOUT 300
    ENVIRONMENT RINGFORT_BIN_DIR=${PROJECT_BINARY_DIR}/bin)
  ringfort_schedule(WAITS ${on_fixed_ports} build_script cluster_script)
  ringfort_schedule(COMPUTES bench_program bench_script)
  ringfort_schedule(TIMED bench_script_timed)
endif()
