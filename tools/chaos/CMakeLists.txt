# ringfort-chaos, and the library that is preloaded into its nodes. What it thinks is a library, so that
# tests can reach it.
add_library(ringfort_chaos STATIC account_clients.cc aftermath.cc certificates.cc clients.cc copy_faults.cc expiry_client.cc failover.cc failover_command.cc faults.cc free_port.cc histories.cc html_report.cc
  judge.cc machine_fault_kinds.cc machine_faults.cc network_faults.cc operator_actions.cc own_nodes.cc power.cc process.cc
  process_faults.cc relay.cc report.cc run.cc run_command.cc sampler.cc script_nodes.cc separate_machines.cc shard_watch.cc slow_wire.cc stock.cc)
target_link_libraries(ringfort_chaos PUBLIC ringfort_bench ringfort_verify ringfort_asio)
ringfort_compile_options(ringfort_chaos)
ringfort_optimize_less(ringfort_chaos -O1)

# Without warnings, sanitizers or libraries of ours: it is in every process that a node starts.
add_library(ringfort_machine_shim MODULE machine_shim.cc)
target_include_directories(ringfort_machine_shim PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(ringfort_machine_shim PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(ringfort_machine_shim PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

ringfort_program(ringfort-chaos SOURCES main.cc LINKS ringfort_chaos ringfort_sdk)
add_dependencies(ringfort-chaos ringfortd ringfortctl ringfort_machine_shim)
