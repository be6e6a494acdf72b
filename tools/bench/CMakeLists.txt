# ringfort-bench. What it thinks is a library, so that tests can reach it.
add_library(ringfort_bench STATIC cluster_script.cc failover.cc histogram.cc ledger.cc ledger_audit.cc
  ledger_command.cc ledger_writer.cc load.cc load_command.cc pattern.cc plot.cc probe.cc processor_time.cc records.cc workload.cc write_probe.cc)
target_link_libraries(ringfort_bench PUBLIC ringfort_cli ringfort_screen ringfort_survey nlohmann_json::nlohmann_json)
ringfort_compile_options(ringfort_bench)

ringfort_program(ringfort-bench SOURCES main.cc LINKS ringfort_bench ringfort_sdk)
target_compile_definitions(ringfort-bench PRIVATE RINGFORT_VERSION="${PROJECT_VERSION}")

# Without sanitizers or libraries of ours: it is preloaded.
add_library(ringfort_copy_counter MODULE copy_counter.cc)
set_target_properties(ringfort_copy_counter PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
add_dependencies(ringfort-bench ringfort_copy_counter)
