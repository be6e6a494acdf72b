# Real nodes under everything that ringfort-chaos knows, judged by it.
if(NOT TARGET ringfort-chaos)
  return()
endif()

# ringfort_chaos_test(NAME ARGUMENTS ... [FINDS TEXT] [TIMEOUT SECONDS]): a run in a new folder. FINDS: it has to fail,
# with a violation that holds one of these words (a pattern of grep -E).
function(ringfort_chaos_test name)
  cmake_parse_arguments(ARG "" "FINDS;TIMEOUT" "ARGUMENTS" ${ARGN})
  set(out ${name})  # Below where the test runs: a whole path may have a space in it.
  list(JOIN ARG_ARGUMENTS " " arguments)
  set(run "\"$<TARGET_FILE:ringfort-chaos>\" run --out=${out} ${arguments}")
  if(ARG_FINDS)
    set(run "if ${run} --keep-data; then exit 1; else grep -Eq '\"what\".*(${ARG_FINDS})' ${out}/report.json; fi")
  endif()
  add_test(NAME ${name} COMMAND sh -c "rm -rf ${out} && ${run}")
  set_tests_properties(${name} PROPERTIES LABELS chaos TIMEOUT ${ARG_TIMEOUT})
  ringfort_schedule(ALONE ${name})
endfunction()

if(NOT RINGFORT_SANITIZE)
  ringfort_chaos_test(chaos_run ARGUMENTS --nodes=5 --secure --seconds=150 --seed=1 TIMEOUT 900)
  add_test(NAME chaos_readme
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/readme_test.py ${PROJECT_SOURCE_DIR}
      $<TARGET_FILE_DIR:ringfort-chaos>)
  set_tests_properties(chaos_readme PROPERTIES LABELS chaos TIMEOUT 900)
  ringfort_schedule(ALONE chaos_readme)
endif()

# cmake -DRINGFORT_PLANTED_NODES="NAME;...": nodes with one of the mistakes of tests/sim/mistakes/ or of this folder in
# them, which the tool has to find within minutes.
set(RINGFORT_PLANTED_NODES "" CACHE STRING "Mistakes to plant into a copy of ringfortd, and to hunt by ringfort-chaos")
if(RINGFORT_PLANTED_NODES)
  ringfort_program(ringfortd-planted
    SOURCES ${PROJECT_SOURCE_DIR}/tools/node/allocator.cc ${PROJECT_SOURCE_DIR}/tools/node/main.cc
    LINKS ringfort_planted ringfort_server ringfort_dashboard glog::glog ringfort_jemalloc)
endif()
# A client was told what is not so: nothing else counts.
set(told_wrong "fit into no order|said not to happen|shows no moment|stands twice|before it may end|after it must have ended|: (lost|stale|repeated|phantom)")
foreach(name IN LISTS RINGFORT_PLANTED_NODES)
  set(patch ${CMAKE_CURRENT_SOURCE_DIR}/${name}.patch)
  if(NOT EXISTS ${patch})
    set(patch ${PROJECT_SOURCE_DIR}/tests/sim/mistakes/${name}.patch)
  endif()
  file(STRINGS ${patch} hunt REGEX "^Chaos: ")
  string(REGEX REPLACE "^Chaos: " "" hunt "${hunt}")
  separate_arguments(hunt)
  ringfort_chaos_test(chaos_finds_${name}
    ARGUMENTS "\"--ringfortd=$<TARGET_FILE:ringfortd-planted>\"" ${hunt} FINDS "${told_wrong}" TIMEOUT 900)
  set_tests_properties(chaos_finds_${name} PROPERTIES ENVIRONMENT RINGFORT_MISTAKE=${name})
endforeach()
