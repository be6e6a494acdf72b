# libFuzzer targets: scripts/fuzz builds and runs them.
if(NOT RINGFORT_BUILD_FUZZERS)
  return()
endif()

# ringfort_fuzz_target(NAME LINKS ...): the target NAME from NAME.cc.
function(ringfort_fuzz_target name)
  cmake_parse_arguments(ARG "" "" "LINKS" ${ARGN})
  add_executable(${name} ${name}.cc)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARG_LINKS})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/fuzz)
  ringfort_compile_options(${name})
endfunction()

ringfort_fuzz_target(wal_recovery_fuzz LINKS ringfort_wal)
ringfort_fuzz_target(frame_fuzz LINKS ringfort_wire)
ringfort_fuzz_target(point_request_fuzz LINKS ringfort_wire)
ringfort_fuzz_target(peer_message_fuzz LINKS ringfort_sim_cluster)
ringfort_fuzz_target(handshake_fuzz LINKS ringfort_net)
ringfort_fuzz_target(token_fuzz LINKS ringfort_tls)
ringfort_fuzz_target(request_fuzz LINKS ringfort_sim)
