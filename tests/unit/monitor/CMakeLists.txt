ringfort_test(unit_monitor SOURCES metrics_test.cc LINKS ringfort_monitor)
target_compile_definitions(unit_monitor PRIVATE METRICS_PAGE="${PROJECT_SOURCE_DIR}/src/monitor/metrics.md"
  GRAFANA_DASHBOARD="${PROJECT_SOURCE_DIR}/src/monitor/grafana.json")

# Where Prometheus is installed, which brings a service of its own: scripts/setup does not.
find_program(PROMTOOL promtool)
if(PROMTOOL)
  add_test(NAME alerts COMMAND ${PROMTOOL} test rules ${CMAKE_CURRENT_SOURCE_DIR}/alerts_test.yml)
  set_tests_properties(alerts PROPERTIES LABELS unit)
  ringfort_schedule(WAITS alerts)
endif()
