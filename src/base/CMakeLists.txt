ringfort_library(base
  SOURCES check.cc descriptors.cc fork_mark.cc hash.cc pace.cc pieces.cc status.cc text.cc
  PRIVATE_LINKS ringfort_xxhash)
# Three times as fast over a large value as with -O2. Headers that were precompiled at one level do not fit another.
set_source_files_properties(hash.cc PROPERTIES COMPILE_OPTIONS $<$<NOT:$<CONFIG:Debug>>:-O3>
  SKIP_PRECOMPILE_HEADERS ON SKIP_UNITY_BUILD_INCLUSION ON)
if(RINGFORT_SANITIZE MATCHES "thread")  # It tells the sanitizer itself what it reads.
  set_property(SOURCE hash.cc APPEND PROPERTY COMPILE_OPTIONS -fno-sanitize=thread -DRINGFORT_TSAN_RANGES)
endif()
