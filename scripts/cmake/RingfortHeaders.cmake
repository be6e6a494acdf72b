# Our libraries share two sets of precompiled headers (decision 0023). Included when all targets are known.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU" OR RINGFORT_PGO)
  return()
endif()

# Libraries without code: the others wait for their headers.
file(CONFIGURE OUTPUT no_code.cc CONTENT "")
foreach(set standard protobuf)
  add_library(ringfort_${set}_headers OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/no_code.cc)
  ringfort_compile_options(ringfort_${set}_headers)
  set(${set}_users ringfort_${set}_headers)
endforeach()
target_link_libraries(ringfort_protobuf_headers PRIVATE ringfort_proto)

get_property(libraries GLOBAL PROPERTY RINGFORT_LIBRARIES)
foreach(library IN LISTS libraries)
  ringfort_link_closure(${library} closure)
  if(ringfort_proto IN_LIST closure)
    list(APPEND protobuf_users ${library})
  else()
    list(APPEND standard_users ${library})
  endif()
endforeach()

ringfort_share_headers(TARGETS ${standard_users} HEADERS ${RINGFORT_STANDARD_HEADERS})
ringfort_share_headers(TARGETS ${protobuf_users} HEADERS ${RINGFORT_STANDARD_HEADERS} ${RINGFORT_PROTOBUF_HEADERS})
