# Stages the build in BUILD_DIR into a prefix below WORK_DIR, then configures, builds and runs consumer/
# with nothing but that prefix.
set(prefix ${WORK_DIR}/prefix)
set(consumer ${WORK_DIR}/consumer)

function(run)
  execute_process(COMMAND ${ARGV} RESULT_VARIABLE code OUTPUT_VARIABLE output ERROR_VARIABLE output)
  message("${output}")
  if(NOT code EQUAL 0)
    list(JOIN ARGV " " command)
    message(FATAL_ERROR "failed with ${code}: ${command}")
  endif()
  set(output "${output}" PARENT_SCOPE)
endfunction()

file(REMOVE_RECURSE ${WORK_DIR})
run(${CMAKE_COMMAND} --install ${BUILD_DIR} --config ${CONFIG} --prefix ${prefix})

# Nothing of what is installed may point back to where it was built.
file(GLOB_RECURSE package_files ${prefix}/*.cmake ${prefix}/*.h)
foreach(file IN LISTS package_files)
  file(READ ${file} text)
  foreach(dir ${SOURCE_DIR} ${BUILD_DIR})
    string(FIND "${text}" "${dir}/" at)
    if(NOT at EQUAL -1)
      message(FATAL_ERROR "${file} names ${dir}: the package works on this machine only")
    endif()
  endforeach()
endforeach()

run(${PYTHON} ${SOURCE_DIR}/tests/install/readme_example.py ${SOURCE_DIR}/README.md
    ${WORK_DIR}/readme_example.cc)
run(${CMAKE_COMMAND} -G Ninja -S ${SOURCE_DIR}/tests/install/consumer -B ${consumer}
    -D CMAKE_PREFIX_PATH=${prefix} -D CMAKE_BUILD_TYPE=${CONFIG} -D CMAKE_CXX_COMPILER=${CXX_COMPILER}
    -D "CMAKE_CXX_FLAGS=${CXX_FLAGS}" -D README_EXAMPLE=${WORK_DIR}/readme_example.cc)
run(${CMAKE_COMMAND} --build ${consumer})
foreach(program consumer shared_consumer test_of_a_service)
  run(${consumer}/${program})
endforeach()
run(${NM} --dynamic --defined-only --demangle ${consumer}/libplugin.so)
if(NOT output MATCHES "PluginFindsCluster")
  message(FATAL_ERROR "the plugin does not export its own function")
endif()
if(output MATCHES "boost::|ringfort::(client|net|sdk|wire)::")
  message(FATAL_ERROR "what links ringfort::client exports its insides")
endif()

file(GLOB_RECURSE shared_library ${prefix}/*/libringfort.so)
run(${NM} --dynamic --defined-only --demangle ${shared_library})
string(REGEX MATCHALL "[^\n]* [TBDVWu] [^\n]*" exported "${output}")
foreach(symbol IN LISTS exported)
  if(NOT symbol MATCHES " ringfort::(Client::|Status::|CodeName|ScanAllPosition|internal::AbortWithoutValue)")
    message(FATAL_ERROR "libringfort.so exports ${symbol}")
  endif()
endforeach()

foreach(program ringfortd ringfortctl)
  run(${prefix}/bin/${program} --version)
  if(NOT output MATCHES "${VERSION}")
    message(FATAL_ERROR "${program} --version does not name ${VERSION}")
  endif()
endforeach()

# C knows the library by pkg-config.
file(GLOB_RECURSE pc_file ${prefix}/*/ringfort-c.pc)
cmake_path(GET pc_file PARENT_PATH pc_dir)
cmake_path(GET pc_dir PARENT_PATH lib_dir)
run(${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${pc_dir} pkg-config --cflags --libs ringfort-c)
string(STRIP "${output}" flags)
separate_arguments(flags UNIX_COMMAND "${flags}")
separate_arguments(more_flags UNIX_COMMAND "${CXX_FLAGS}")
# Bindings of other languages read the header with compilers of their own, so it asks for no more than C11.
run(${C_COMPILER} -std=c11 -Wall -Wextra -Wpedantic -Werror -fsyntax-only -x c ${prefix}/include/ringfort/c.h)
run(${C_COMPILER} -std=c23 -Wall -Wextra -Wpedantic -Werror ${more_flags}
    ${SOURCE_DIR}/tests/integration/languages/c_client.c -o ${WORK_DIR}/c_client ${flags} -Wl,-rpath,${lib_dir})
run(${PYTHON} ${SOURCE_DIR}/tests/install/c_interface.py ${SOURCE_DIR}/tests/install/c_first_release.h
    ${prefix}/include/ringfort/c.h ${lib_dir}/libringfort-c.so ${C_COMPILER})
if(CXX_FLAGS MATCHES "fsanitize")
  return()
endif()

# Python gets it by pip, without a compiler and a network. By Debian's own interpreter: scripts/setup gives it
# what pip needs to build a package.
run(/usr/bin/python3 -m venv --system-site-packages ${WORK_DIR}/python)
run(${WORK_DIR}/python/bin/pip install --quiet --no-build-isolation --no-index ${prefix}/share/ringfort/python)
run(${CMAKE_COMMAND} -E chdir / ${WORK_DIR}/python/bin/python -c
    "import ringfort\nprint(ringfort.__file__, ringfort.library_version())")
if(NOT output MATCHES "${WORK_DIR}/python/.* ${VERSION}")
  message(FATAL_ERROR "the Python package is not the installed one of ${VERSION}")
endif()
