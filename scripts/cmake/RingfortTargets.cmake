# How Ringfort's targets are made, so that each is made alike.

# Warnings and sanitizers for one of our own targets. Generated code does not get the warnings.
function(ringfort_compile_options target)
  target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wnon-virtual-dtor -Woverloaded-virtual)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_UNITY_BUILD)
    # It takes a source's unnamed namespace for a header's.
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
  endif()
  if(RINGFORT_WARNINGS_ARE_ERRORS)
    target_compile_options(${target} PRIVATE -Werror)
  endif()
  ringfort_sanitize(${target})
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "STATIC_LIBRARY")
    set_property(GLOBAL APPEND PROPERTY RINGFORT_LIBRARIES ${target})  # For RingfortHeaders.cmake.
  endif()
endfunction()

function(ringfort_sanitize target)
  if(RINGFORT_BUILD_FUZZERS)
    # Without it a fuzzer sees the branches of its own file only, and guesses at the rest.
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer-no-link)
  endif()
  if(RINGFORT_SANITIZE)
    target_compile_options(${target} PRIVATE -fsanitize=${RINGFORT_SANITIZE} -fno-omit-frame-pointer)
    target_link_options(${target} PUBLIC -fsanitize=${RINGFORT_SANITIZE})
    if(RINGFORT_SANITIZE MATCHES "undefined")
      target_compile_options(${target} PRIVATE -fno-sanitize-recover=undefined)
    endif()
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
      target_compile_options(${target} PRIVATE -Wno-maybe-uninitialized)  # False with a sanitizer, in <regex> for one.
    endif()
    if(RINGFORT_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
      target_compile_options(${target} PRIVATE -Wno-tsan)  # Atomic fences, in Boost's headers.
    endif()
  endif()
endfunction()

# ringfort_library(FOLDER SOURCES ... [LINKS ...] [PRIVATE_LINKS ...])
# One folder below src/ is one static library, `ringfort_FOLDER`. `LINKS` names other folders' targets
# and third-party ones. Headers are included by their path from src/: "raft/raft.h".
function(ringfort_library folder)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS;PRIVATE_LINKS" ${ARGN})
  set(target ringfort_${folder})
  if(ARG_SOURCES)
    add_library(${target} STATIC ${ARG_SOURCES})
    target_include_directories(${target} PUBLIC
      $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/src> $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
      $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
    target_link_libraries(${target} PUBLIC ${ARG_LINKS} PRIVATE ${ARG_PRIVATE_LINKS})
    target_compile_features(${target} PUBLIC cxx_std_23)  # For who uses the installed package.
    ringfort_compile_options(${target})
  else()
    add_library(${target} INTERFACE)
    target_include_directories(${target} INTERFACE
      $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/src> $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
      $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
    target_link_libraries(${target} INTERFACE ${ARG_LINKS})
  endif()
endfunction()

# ringfort_program(NAME SOURCES ... LINKS ...): a binary in BUILD/bin.
function(ringfort_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARG_LINKS})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  ringfort_compile_options(${name})
endfunction()

# What nearly every file needs, and what those need that know a message.
set(RINGFORT_STANDARD_HEADERS <algorithm> <atomic> <charconv> <chrono> <condition_variable> <deque> <filesystem> <format> <fstream>
  <functional> <future> <map> <memory> <optional> <random> <set> <span> <sstream> <thread> <unordered_map> <variant>)
set(RINGFORT_PROTOBUF_HEADERS <ringfort/client.pb.h> <ringfort/disk.pb.h> <ringfort/meta.pb.h> <ringfort/peer.pb.h>)

# ringfort_share_headers(TARGETS ... HEADERS ...): the headers are compiled once, with the options of the first target;
# the others have those, too (decision 0023).
function(ringfort_share_headers)
  cmake_parse_arguments(ARG "" "" "TARGETS;HEADERS" ${ARGN})
  if(NOT CMAKE_UNITY_BUILD)
    return()
  endif()
  list(POP_FRONT ARG_TARGETS first)
  target_precompile_headers(${first} PRIVATE ${ARG_HEADERS})
  foreach(target IN LISTS ARG_TARGETS)
    target_precompile_headers(${target} REUSE_FROM ${first})
  endforeach()
endfunction()

# For code that tests, and whose speed nothing measures. LEVEL takes the place of -O2, and only a sanitizer gets debug
# information (decision 0048).
function(ringfort_optimize_less target level)
  if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
    target_compile_options(${target} PRIVATE ${level})
    if(NOT RINGFORT_SANITIZE)
      target_compile_options(${target} PRIVATE -g0)
      get_target_property(type ${target} TYPE)
      if(type STREQUAL "STATIC_LIBRARY")  # GCC refuses the libraries' headers: they were precompiled with -O2.
        set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
      endif()
    endif()
  endif()
endfunction()

# For a program that only tests. What is tested is optimized in full; the tests are more code than that, and it runs
# once. There are dozens of them to link.
function(ringfort_build_quickly target)
  ringfort_optimize_less(${target} -Og)
  if(GOLD_PROGRAM)
    set_target_properties(${target} PROPERTIES LINKER_TYPE GOLD)
  endif()
endfunction()

# ringfort_test_program(NAME SOURCES ... LINKS ...): a GoogleTest binary in BUILD/tests.
function(ringfort_test_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARG_LINKS} GTest::gmock GTest::gtest_main)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
  ringfort_compile_options(${name})
  ringfort_build_quickly(${name})
  set_property(GLOBAL APPEND PROPERTY RINGFORT_TEST_PROGRAMS ${name})
endfunction()

# Before the command of a test that FILLS. Not the lowest priority: on a busy machine it has to end, too.
set(RINGFORT_FILLER nice -n 5)

# ringfort_schedule(COMPUTES|WAITS|TIMED|ALONE|FILLS TEST...): what may run beside these tests. scripts/test gives ctest
# five slots for each processor, and one more (decision 0048).
#   COMPUTES  keeps a processor busy, and takes four slots
#   WAITS     mostly waits for processes, and takes two
#   TIMED     has a tight bound in time, and takes all slots but one
#   ALONE     needs the whole machine; under a sanitizer, so do WAITS and TIMED
#   FILLS     computes without a real clock, in the time that the others leave: no other fits into the last slot
function(ringfort_schedule kind)
  cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
  if(kind STREQUAL "FILLS" AND NOT RINGFORT_SANITIZE)
    foreach(test IN LISTS ARGN)
      get_property(last GLOBAL PROPERTY RINGFORT_LAST_FILLER_SLOT)
      math(EXPR slot "(${last} + 1) % ((${processors} + 1) / 2)")
      set_property(GLOBAL PROPERTY RINGFORT_LAST_FILLER_SLOT ${slot})
      # By its cost it gets a free slot first, after those that are TIMED.
      set_tests_properties(${test} PROPERTIES RESOURCE_LOCK filler_${slot} COST 1000)
    endforeach()
  elseif(kind MATCHES "^(COMPUTES|FILLS)$")
    set_tests_properties(${ARGN} PROPERTIES PROCESSORS 4)
  elseif(NOT kind MATCHES "^(WAITS|TIMED|ALONE)$")
    message(FATAL_ERROR "${ARGN}: a test COMPUTES, WAITS, FILLS, or is TIMED or ALONE, not ${kind}")
  elseif(kind STREQUAL "ALONE" OR RINGFORT_SANITIZE)
    set_tests_properties(${ARGN} PROPERTIES RUN_SERIAL TRUE)
  elseif(kind STREQUAL "TIMED")
    math(EXPR slots "5 * ${processors}")
    set_tests_properties(${ARGN} PROPERTIES PROCESSORS ${slots} COST 2000)
  else()
    set_tests_properties(${ARGN} PROPERTIES PROCESSORS 2)
  endif()
endfunction()

# ringfort_test(NAME SOURCES ... LINKS ... [TIMEOUT SECONDS] [LABELS ...] [SCHEDULE KIND] [TIMED_CASES ...] [PARTS N]):
# a GoogleTest binary that is one ctest test. Sources are relative to the calling folder. It is labelled with its suite,
# the folder of tests/ that it lives in.
# SCHEDULE: see ringfort_schedule; COMPUTES unless another is given.
# TIMED_CASES: these cases are a test of their own, NAME_timed, which is TIMED.
# PARTS: its cases are dealt out to so many tests, NAME_1 to NAME_N, which may run side by side.
function(ringfort_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT;PARTS;SCHEDULE" "SOURCES;LINKS;LABELS;TIMED_CASES" ${ARGN})
  ringfort_test_program(${name} SOURCES ${ARG_SOURCES} LINKS ${ARG_LINKS})
  set(command $<TARGET_FILE:${name}>)
  if(ARG_SCHEDULE STREQUAL "FILLS")
    list(PREPEND command ${RINGFORT_FILLER})
  endif()
  if(ARG_TIMED_CASES)
    list(TRANSFORM ARG_TIMED_CASES PREPEND "*.")
    list(JOIN ARG_TIMED_CASES ":" timed)
    list(APPEND command --gtest_filter=-${timed})
  endif()
  if(ARG_PARTS)
    set(tests)
    foreach(part RANGE 1 ${ARG_PARTS})
      math(EXPR index "${part} - 1")
      add_test(NAME ${name}_${part} COMMAND ${command})
      set_tests_properties(${name}_${part} PROPERTIES
        ENVIRONMENT "GTEST_TOTAL_SHARDS=${ARG_PARTS};GTEST_SHARD_INDEX=${index}")
      list(APPEND tests ${name}_${part})
    endforeach()
  else()
    add_test(NAME ${name} COMMAND ${command})
    set(tests ${name})
  endif()
  if(NOT ARG_SCHEDULE)
    set(ARG_SCHEDULE COMPUTES)
  endif()
  ringfort_schedule(${ARG_SCHEDULE} ${tests})
  if(ARG_TIMED_CASES)
    add_test(NAME ${name}_timed COMMAND ${name} --gtest_filter=${timed})
    ringfort_schedule(TIMED ${name}_timed)
    list(APPEND tests ${name}_timed)
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  if(RINGFORT_SANITIZE)
    math(EXPR ARG_TIMEOUT "5 * ${ARG_TIMEOUT}")  # They make programs that much slower.
  endif()
  cmake_path(RELATIVE_PATH CMAKE_CURRENT_SOURCE_DIR BASE_DIRECTORY ${PROJECT_SOURCE_DIR}/tests
             OUTPUT_VARIABLE suite)
  string(REGEX REPLACE "/.*" "" suite "${suite}")
  set_tests_properties(${tests} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${suite};${ARG_LABELS}")
endfunction()
