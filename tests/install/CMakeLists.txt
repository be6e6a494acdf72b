# The installed package, as a stranger uses it: staged into an empty prefix, found, built against, run. The
# README's example is built on the way.
if(TARGET ringfort_sdk)
  set(consumer_flags ${CMAKE_CXX_FLAGS})
  if(RINGFORT_SANITIZE)
    string(APPEND consumer_flags " -fsanitize=${RINGFORT_SANITIZE}")
  endif()
  add_test(NAME install_consumer
    COMMAND ${CMAKE_COMMAND}
      -D BUILD_DIR=${PROJECT_BINARY_DIR}
      -D SOURCE_DIR=${PROJECT_SOURCE_DIR}
      -D WORK_DIR=${CMAKE_CURRENT_BINARY_DIR}/work
      -D CONFIG=$<CONFIG>
      -D CXX_COMPILER=${CMAKE_CXX_COMPILER}
      -D C_COMPILER=${CMAKE_C_COMPILER}
      -D NM=${CMAKE_NM}
      -D "CXX_FLAGS=${consumer_flags}"
      -D PYTHON=$<TARGET_FILE:Python3::Interpreter>
      -D VERSION=${PROJECT_VERSION}
      -P ${CMAKE_CURRENT_SOURCE_DIR}/install_test.cmake)
  set_tests_properties(install_consumer PROPERTIES LABELS install TIMEOUT 300)
  ringfort_schedule(COMPUTES install_consumer)
endif()
