ringfort_test(unit_monitor SOURCES metrics_test.cc LINKS ringfort_monitor)
target_compile_definitions(unit_monitor PRIVATE METRICS_PAGE="${PROJECT_SOURCE_DIR}/src/monitor/metrics.md"
  GRAFANA_DASHBOARD="${PROJECT_SOURCE_DIR}/src/monitor/grafana.json")

# scripts/setup --tests puts it there.
find_program(PROMTOOL promtool HINTS ${PROJECT_SOURCE_DIR}/build)
if(PROMTOOL)
  add_test(NAME alerts COMMAND ${PROMTOOL} test rules ${CMAKE_CURRENT_SOURCE_DIR}/alerts_test.yml)
  set_tests_properties(alerts PROPERTIES LABELS unit)
  ringfort_schedule(WAITS alerts)
endif()
