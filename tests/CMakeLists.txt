# In the order of a first run. The scripts wait for one another, so they begin while there are others to run beside them.
foreach(suite unit contract golden raft_scripts sim integration/scripts integration contract/data_api browser examples chaos fuzz install)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${suite}/CMakeLists.txt)
    add_subdirectory(${suite})
  endif()
endforeach()
