# Proof that the checkers bite: each NAME.patch plants one known mistake into a copy of a file of src/. All of them go
# into one simulator, ringfort-sim-planted, in which RINGFORT_MISTAKE=NAME switches one on (decision 0080). An object
# named on the link line wins over the library's member that defines the same symbols, so nothing in src/ knows of this.
#
# The sanitizers have nothing to say here, and would make the hunt last for long.
if(RINGFORT_SANITIZE)
  return()
endif()
find_program(PATCH_PROGRAM patch REQUIRED)

file(GLOB hunted CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.patch)
file(GLOB only_for_chaos CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/chaos/*.patch)
foreach(patch IN LISTS hunted only_for_chaos)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${patch})
  cmake_path(GET patch STEM name)
  string(APPEND quoted_names "\"${name}\",")
  file(STRINGS ${patch} headers REGEX "^[+][+][+] b/")
  foreach(header IN LISTS headers)
    string(REGEX REPLACE "^[+][+][+] b/([^ \t]+).*" "\\1" source "${header}")
    list(APPEND originals ${source})
    list(APPEND patches_of_${source} ${patch})
  endforeach()
endforeach()
list(REMOVE_DUPLICATES originals)
list(SORT originals)

add_library(ringfort_planted OBJECT planted.cc)
set_source_files_properties(planted.cc PROPERTIES COMPILE_DEFINITIONS RINGFORT_MISTAKES=${quoted_names})
target_link_libraries(ringfort_planted PUBLIC ringfort_sim_cluster)
ringfort_compile_options(ringfort_planted)
ringfort_optimize_less(ringfort_planted -O1)
# A copy names its original in #line, so GCC takes its unnamed namespace for a header's.
target_compile_options(ringfort_planted PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
set_target_properties(ringfort_planted PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
foreach(source IN LISTS originals)
  set(copy ${CMAKE_CURRENT_BINARY_DIR}/${source})
  add_custom_command(OUTPUT ${copy}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/plant.py --root=${PROJECT_SOURCE_DIR} --file=${source}
      --out=${copy} --patch_program=${PATCH_PROGRAM} ${patches_of_${source}}
    DEPENDS ${patches_of_${source}} ${PROJECT_SOURCE_DIR}/${source} ${CMAKE_CURRENT_SOURCE_DIR}/plant.py
    COMMENT "Planting mistakes into ${source}" VERBATIM)
  target_sources(ringfort_planted PRIVATE ${copy})

  # In a unity build too, the originals must not share a member of their library with other files.
  string(REGEX REPLACE "^src/([^/]+)/.*" "ringfort_\\1" library ${source})
  get_target_property(mode ${library} UNITY_BUILD_MODE)
  if(NOT mode STREQUAL "GROUP")
    set_target_properties(${library} PROPERTIES UNITY_BUILD_MODE GROUP)
    get_target_property(folder ${library} SOURCE_DIR)
    get_target_property(all ${library} SOURCES)
    list(TRANSFORM all PREPEND ${folder}/)
    set_source_files_properties(${all} TARGET_DIRECTORY ${library} PROPERTIES UNITY_GROUP rest)
  endif()
  set_source_files_properties(${PROJECT_SOURCE_DIR}/${source} TARGET_DIRECTORY ${library} PROPERTIES UNITY_GROUP originals)
endforeach()

ringfort_program(ringfort-sim-planted SOURCES $<TARGET_OBJECTS:ringfort_sim_main> LINKS ringfort_planted gflags)

foreach(patch IN LISTS hunted)
  cmake_path(GET patch STEM name)
  add_test(NAME sim_mistake_${name}
    COMMAND ${RINGFORT_FILLER} ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/hunt.py
      --bin=${PROJECT_BINARY_DIR}/bin ${name})
  list(APPEND tests sim_mistake_${name})
endforeach()
add_test(NAME sim_planting
  COMMAND ${RINGFORT_FILLER} ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/plant_test.py ${PROJECT_BINARY_DIR}/bin)
set_tests_properties(${tests} sim_planting PROPERTIES LABELS "sim;mistakes" TIMEOUT 300)
ringfort_schedule(FILLS ${tests} sim_planting)
