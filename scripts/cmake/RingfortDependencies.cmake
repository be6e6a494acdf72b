# Everything that Ringfort stands on, as imported targets. All of it comes from Debian 12's packages; RocksDB may be built
# from Debian's source package instead, without assertions (src/decisions/0026).
set(RINGFORT_ROCKSDB package CACHE STRING "package: Debian's binary; source: what scripts/setup --rocksdb=source has built")
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
find_package(Boost 1.81 REQUIRED)
find_package(Protobuf 3.21 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(gflags REQUIRED)
find_package(glog REQUIRED)
if(RINGFORT_ROCKSDB STREQUAL "source")
  set(rocksdb_dir $ENV{RINGFORT_ROCKSDB_DIR})
  if(NOT rocksdb_dir)
    set(rocksdb_dir $ENV{HOME}/.cache/ringfort/rocksdb)
  endif()
  if(NOT EXISTS ${rocksdb_dir}/version)
    message(FATAL_ERROR "There is no RocksDB in ${rocksdb_dir}: build it with scripts/setup --rocksdb=source")
  endif()
  find_package(RocksDB 7.8 REQUIRED PATHS ${rocksdb_dir} NO_DEFAULT_PATH)
else()
  find_package(RocksDB 7.8 REQUIRED)
endif()
find_package(nlohmann_json 3.11 REQUIRED)

find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)
add_library(ringfort_xxhash INTERFACE)
target_include_directories(ringfort_xxhash SYSTEM INTERFACE $<BUILD_INTERFACE:${XXHASH_INCLUDE_DIR}>)

find_path(PROTOZERO_INCLUDE_DIR protozero/pbf_reader.hpp REQUIRED)
add_library(ringfort_protozero INTERFACE)
target_include_directories(ringfort_protozero SYSTEM INTERFACE $<BUILD_INTERFACE:${PROTOZERO_INCLUDE_DIR}>)

# The nodes' allocator; the sanitizers bring one of their own (src/decisions/0010).
add_library(ringfort_jemalloc INTERFACE)
if(NOT RINGFORT_SANITIZE)
  find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
  target_link_libraries(ringfort_jemalloc INTERFACE ${JEMALLOC_LIBRARY})
endif()

# Asio from Boost, headers only, without the parts that Ringfort does not use.
add_library(ringfort_asio INTERFACE)
target_link_libraries(ringfort_asio INTERFACE Boost::headers Threads::Threads)

add_library(ringfort_containers INTERFACE)
target_link_libraries(ringfort_containers INTERFACE Boost::headers)

# Its core alone: metrics and their text. (The package's own targets want the libraries of its web server.)
find_path(PROMETHEUS_INCLUDE_DIR prometheus/text_serializer.h REQUIRED)
find_library(PROMETHEUS_LIBRARY prometheus-cpp-core REQUIRED)
add_library(ringfort_prometheus INTERFACE)
target_include_directories(ringfort_prometheus SYSTEM INTERFACE $<BUILD_INTERFACE:${PROMETHEUS_INCLUDE_DIR}>)
target_link_libraries(ringfort_prometheus INTERFACE ${PROMETHEUS_LIBRARY})

# Names are looked up with it. Debian's package of it brings no targets.
find_path(CARES_INCLUDE_DIR ares.h REQUIRED)
find_library(CARES_LIBRARY cares REQUIRED)
add_library(ringfort_cares INTERFACE)
target_include_directories(ringfort_cares SYSTEM INTERFACE $<BUILD_INTERFACE:${CARES_INCLUDE_DIR}>)
target_link_libraries(ringfort_cares INTERFACE cares)

if(RINGFORT_BUILD_TESTS)
  find_package(GTest REQUIRED)
  find_package(benchmark REQUIRED)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  find_program(GOLD_PROGRAM ld.gold)  # Links the tests, and nothing that users run.
endif()
