add_library(ringfort_golden_samples STATIC samples.cc)
target_include_directories(ringfort_golden_samples PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(ringfort_golden_samples PUBLIC ringfort_replica ringfort_wal ringfort_wire)
ringfort_compile_options(ringfort_golden_samples)
ringfort_optimize_less(ringfort_golden_samples -O1)

# Not a test: prints the samples as this release writes them.
ringfort_program(make_golden SOURCES make_golden.cc LINKS ringfort_golden_samples)

ringfort_test(golden_formats
  SOURCES golden_test.cc
  LINKS ringfort_golden_samples ringfort_server)
target_compile_definitions(golden_formats PRIVATE RINGFORT_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}")
