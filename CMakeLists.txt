cmake_minimum_required(VERSION 4.4)
# The version stands once, in the header that users include.
file(STRINGS include/ringfort/version.h version_line REGEX "kVersion")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS include/ringfort/version.h)
string(REGEX MATCH "[0-9]+[.][0-9]+[.][0-9]+" version "${version_line}")
project(ringfort VERSION ${version} LANGUAGES C CXX
  DESCRIPTION "A sharded, replicated key-value store")

if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "Debug, Release, RelWithDebInfo or MinSizeRel" FORCE)
endif()

set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set_property(GLOBAL PROPERTY USE_FOLDERS ON)

option(RINGFORT_WARNINGS_ARE_ERRORS "Fail the build on a warning" OFF)
option(RINGFORT_BUILD_TESTS "Build the tests" ON)
option(RINGFORT_BUILD_FUZZERS "Build the fuzz targets (needs clang)" OFF)
set(RINGFORT_SANITIZE "" CACHE STRING "Sanitizers for every target: address,undefined or thread")
set(RINGFORT_PGO "" CACHE STRING "The step of a profile-guided build with GCC: generate or use")

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/scripts/cmake)
include(GNUInstallDirs)
include(RingfortToolchain)
include(RingfortDependencies)
include(RingfortPgo)
include(RingfortTargets)

add_subdirectory(proto)
add_subdirectory(src)
add_subdirectory(tools)
include(RingfortInstall)
if(RINGFORT_BUILD_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
include(RingfortHeaders)
