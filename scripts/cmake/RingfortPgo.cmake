# The two steps of profile-guided optimization (decision 0040). Profiles lie beside the objects.
if(NOT RINGFORT_PGO)
  return()
elseif(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "a profile-guided build needs GCC (set CXX=g++, or use the preset release)")
elseif(RINGFORT_PGO STREQUAL "generate")
  add_compile_options(-fprofile-generate)
  add_link_options(-fprofile-generate)
elseif(RINGFORT_PGO STREQUAL "use")
  # Threads lose some counts. What the training did not run, a recovery for one, is optimized as ever.
  add_compile_options(-fprofile-use -fprofile-correction -fprofile-partial-training -Wno-missing-profile)
else()
  message(FATAL_ERROR "RINGFORT_PGO is '${RINGFORT_PGO}' (give generate or use)")
endif()
# In both steps: it changes the control flow of some functions, and a profile fits only the one that it has counted.
set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
