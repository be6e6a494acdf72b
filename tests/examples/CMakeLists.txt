# Small programs that use the library as a service does. The guide for users shows them
# (include/ringfort/README.md), and a test runs them against real nodes.
if(NOT TARGET ringfort_local_cluster)
  return()
endif()

set(examples bulk_load cache_aside inbox optimistic_update seats session_store)
foreach(example IN LISTS examples)
  add_executable(example_${example} ${example}.cc)
  set_target_properties(example_${example} PROPERTIES
    OUTPUT_NAME ${example} RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/examples)
  target_link_libraries(example_${example} PRIVATE ringfort_sdk)
  target_compile_options(example_${example} PRIVATE -Wconversion -Wshadow)
  ringfort_compile_options(example_${example})
endforeach()

ringfort_test(guide_examples SOURCES examples_test.cc LINKS ringfort_local_cluster TIMEOUT 120 SCHEDULE TIMED)
target_compile_definitions(guide_examples PRIVATE EXAMPLES="${PROJECT_BINARY_DIR}/examples")
foreach(example IN LISTS examples)
  add_dependencies(guide_examples example_${example})
endforeach()
