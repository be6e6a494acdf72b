# The language, and the compilers that know it (decision 0094).
set(advice "put GCC 16 first in PATH, or name it in CC and CXX; then remove ${PROJECT_BINARY_DIR} and build again")
foreach(language C CXX)
  set(compiler ${CMAKE_${language}_COMPILER_ID})
  set(release ${CMAKE_${language}_COMPILER_VERSION})
  if(NOT (compiler STREQUAL "GNU" AND release VERSION_GREATER_EQUAL 16) AND
     NOT (compiler STREQUAL "Clang" AND release VERSION_GREATER_EQUAL 22))
    message(FATAL_ERROR "Ringfort needs GCC 16 or Clang 22, and ${CMAKE_${language}_COMPILER} is ${compiler} ${release} (${advice})")
  endif()
  set(CMAKE_${language}_STANDARD 23)
  set(CMAKE_${language}_STANDARD_REQUIRED ON)
  set(CMAKE_${language}_EXTENSIONS OFF)
endforeach()
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and a scan reads each source once more.

# Clang takes the standard library of some GCC, which may be Debian's older one.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  include(CheckCXXSourceCompiles)
  check_cxx_source_compiles("#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}" RINGFORT_HAS_LIBSTDCXX_16)
  if(NOT RINGFORT_HAS_LIBSTDCXX_16)
    message(FATAL_ERROR "${CMAKE_CXX_COMPILER} does not find the standard library of GCC 16 (set CXXFLAGS=--gcc-install-dir=DIR, "
      "where DIR holds what g++ -print-libgcc-file-name names; then remove ${PROJECT_BINARY_DIR} and build again)")
  endif()
endif()
