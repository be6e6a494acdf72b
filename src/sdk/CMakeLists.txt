# Users link it as ringfort::client (scripts/cmake/RingfortInstall.cmake), here and when installed.
ringfort_library(sdk
  SOURCES client.cc net_dialer.cc net_host.cc
  LINKS ringfort_client
  PRIVATE_LINKS ringfort_net)

# The same as a shared library. Before 1.0 every minor version may change its interface, and has a name of its own.
add_library(ringfort_shared SHARED $<TARGET_OBJECTS:ringfort_sdk>)
target_link_libraries(ringfort_shared PRIVATE ringfort_client ringfort_net)
set_target_properties(ringfort_shared PROPERTIES
  OUTPUT_NAME ringfort VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
  EXPORT_NAME shared LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/client.map)
target_include_directories(ringfort_shared INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_compile_features(ringfort_shared INTERFACE cxx_std_23)
target_link_options(ringfort_shared PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/client.map)
ringfort_compile_options(ringfort_shared)

# The C interface, for other languages: a shared library that exports nothing else.
add_library(ringfort_c SHARED c.cc c_answer.cc c_arguments.cc)
target_link_libraries(ringfort_c PRIVATE ringfort_sdk)
set_target_properties(ringfort_c PROPERTIES
  OUTPUT_NAME ringfort-c VERSION ${PROJECT_VERSION} SOVERSION 0 EXPORT_NAME c
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/c.map)
target_include_directories(ringfort_c INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_options(ringfort_c PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/c.map)
ringfort_compile_options(ringfort_c)

# The Python package, complete with the library: `pip install BUILD/python`.
set(python_dir ${PROJECT_BINARY_DIR}/python)
configure_file(python/pyproject.toml.in ${python_dir}/pyproject.toml @ONLY)
file(GLOB python_files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/python
  python/README.md python/ringfort/*.py python/ringfort/py.typed)
foreach(file IN LISTS python_files)
  configure_file(python/${file} ${python_dir}/${file} COPYONLY)
endforeach()
add_custom_command(TARGET ringfort_c POST_BUILD
  COMMAND ${CMAKE_COMMAND} -E copy $<TARGET_FILE:ringfort_c> ${python_dir}/ringfort/$<TARGET_SONAME_FILE_NAME:ringfort_c>)
