ringfort_test(unit_wal
  SOURCES damage_test.cc format_test.cc identity_file_test.cc log_reader_test.cc recovery_test.cc
          scratch_log.cc wal_test.cc writes_test.cc
  LINKS ringfort_wal)

# Not a test: cost of a group commit. Run it by hand, in a release build.
add_executable(wal_benchmark wal_benchmark.cc)
target_link_libraries(wal_benchmark PRIVATE ringfort_wal benchmark::benchmark)
set_target_properties(wal_benchmark PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
ringfort_compile_options(wal_benchmark)
