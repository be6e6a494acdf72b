# A program without a test: the others wait for its headers, so it needs next to nothing else.
file(CONFIGURE OUTPUT no_tests.cc CONTENT "")
ringfort_test_program(shared_headers SOURCES ${CMAKE_CURRENT_BINARY_DIR}/no_tests.cc LINKS ringfort_proto)

# In the order of a first run. The scripts wait for one another, so they begin while there are others to run beside them.
foreach(suite unit contract golden raft_scripts sim integration/scripts integration contract/data_api browser examples chaos fuzz install)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${suite}/CMakeLists.txt)
    add_subdirectory(${suite})
  endif()
endforeach()

get_property(programs GLOBAL PROPERTY RINGFORT_TEST_PROGRAMS)
ringfort_share_headers(TARGETS ${programs} HEADERS ${RINGFORT_STANDARD_HEADERS} <gmock/gmock.h> ${RINGFORT_PROTOBUF_HEADERS})
