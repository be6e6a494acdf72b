# What other languages see of the client library.
add_executable(c_client c_client.c)
set_target_properties(c_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
target_compile_options(c_client PRIVATE -Wall -Wextra -Wpedantic -Wconversion -Wshadow)
target_link_libraries(c_client PRIVATE ringfort_c)

ringfort_test(integration_languages SOURCES languages_test.cc LINKS ringfort_local_cluster ringfort_tls
  TIMEOUT 120 SCHEDULE TIMED)
target_compile_definitions(integration_languages PRIVATE C_CLIENT="$<TARGET_FILE:c_client>")
if(NOT RINGFORT_SANITIZE)  # The interpreter itself would have to be built with it.
  target_compile_definitions(integration_languages PRIVATE PYTHON="${Python3_EXECUTABLE}"
    PYTHON_PACKAGE="${PROJECT_BINARY_DIR}/python" PYTHON_TEST="${CMAKE_CURRENT_SOURCE_DIR}/client_test.py")
endif()
add_dependencies(integration_languages c_client)
