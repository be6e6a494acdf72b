# Proof that the checkers bite: each NAME.patch plants one known mistake into a copy of one file of
# src/ (or two) and makes a simulator of it, ringfort-sim-NAME. An object named on the link line wins
# over the library's member that defines the same symbols, so nothing in src/ knows of this.
#
# The sanitizers have nothing to say here, and would make the hunt last for long.
if(RINGFORT_SANITIZE)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
find_program(PATCH_PROGRAM patch REQUIRED)

# Copies SOURCE below the build tree and applies the patch to the copy.
function(ringfort_planted_source patch source planted)
  add_custom_command(OUTPUT ${planted}
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/sim/mistakes/plant.py
      --patch=${patch} --root=${PROJECT_SOURCE_DIR} --file=${source} --out=${planted}
      --patch_program=${PATCH_PROGRAM}
    DEPENDS ${patch} ${PROJECT_SOURCE_DIR}/${source} ${PROJECT_SOURCE_DIR}/tests/sim/mistakes/plant.py
    COMMENT "Planting ${patch}" VERBATIM)
endfunction()

# The files that a patch changes, from the root of the project.
function(ringfort_patched_sources patch out)
  set(sources)
  file(STRINGS ${patch} headers REGEX "^[+][+][+] b/")
  foreach(header IN LISTS headers)
    string(REGEX REPLACE "^[+][+][+] b/([^ \t]+).*" "\\1" source "${header}")
    list(APPEND sources ${source})
  endforeach()
  set(${out} ${sources} PARENT_SCOPE)
endfunction()

# Their copies below FOLDER, with the mistake in them.
function(ringfort_planted_sources patch folder out)
  set(planted_sources)
  ringfort_patched_sources(${patch} sources)
  foreach(source IN LISTS sources)
    ringfort_planted_source(${patch} ${source} ${folder}/${source})
    list(APPEND planted_sources ${folder}/${source})
  endforeach()
  set(${out} ${planted_sources} PARENT_SCOPE)
endfunction()

file(GLOB patches CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.patch)
foreach(patch IN LISTS patches)
  cmake_path(GET patch STEM name)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${patch})
  ringfort_planted_sources(${patch} ${CMAKE_CURRENT_BINARY_DIR}/${name} planted_sources)
  ringfort_patched_sources(${patch} patched)
  list(TRANSFORM patched PREPEND ${PROJECT_SOURCE_DIR}/)
  list(APPEND originals ${patched})
  ringfort_program(ringfort-sim-${name}
    SOURCES ${planted_sources} $<TARGET_OBJECTS:ringfort_sim_main>
    LINKS ringfort_sim_cluster gflags)
  # There are many of them.
  ringfort_build_quickly(ringfort-sim-${name})
  target_link_options(ringfort-sim-${name} PRIVATE -Wl,--strip-debug)
  list(APPEND simulators ringfort-sim-${name})
  add_test(NAME sim_mistake_${name}
    COMMAND ${RINGFORT_FILLER} ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/hunt.py
      --bin=${PROJECT_BINARY_DIR}/bin ${name})
  set_tests_properties(sim_mistake_${name} PROPERTIES LABELS "sim;mistakes" TIMEOUT 300)
  ringfort_schedule(FILLS sim_mistake_${name})
endforeach()
ringfort_share_headers(TARGETS ${simulators} HEADERS ${RINGFORT_STANDARD_HEADERS} ${PROJECT_SOURCE_DIR}/src/node/node.h)

# In a unity build too, what is planted needs an original that is a member of its own.
list(REMOVE_DUPLICATES originals)
foreach(original IN LISTS originals)
  string(REGEX REPLACE ".*/src/([^/]+)/.*" "ringfort_\\1" library "${original}")
  set_source_files_properties(${original} TARGET_DIRECTORY ${library}
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endforeach()
