# The page that shows the cluster, in a real browser, against real nodes. scripts/setup --tests installs it.
# Where Debian has its modules, not any other python3 of the machine.
find_program(BROWSER_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH)
find_program(CHROMIUM chromium)
find_program(CHROMEDRIVER chromedriver)
execute_process(COMMAND ${BROWSER_PYTHON} -c "import selenium" RESULT_VARIABLE no_selenium OUTPUT_QUIET ERROR_QUIET)
set(AXE ${CMAKE_CURRENT_SOURCE_DIR}/node_modules/axe-core/axe.min.js)
if(CHROMIUM AND CHROMEDRIVER AND EXISTS ${AXE} AND no_selenium EQUAL 0 AND TARGET ringfortd AND NOT RINGFORT_SANITIZE)
  add_test(NAME browser_dashboard
    COMMAND ${BROWSER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/dashboard_test.py
            --bin=$<TARGET_FILE_DIR:ringfortd> --chromium=${CHROMIUM} --chromedriver=${CHROMEDRIVER} --axe=${AXE}
            --screenshots=${CMAKE_CURRENT_BINARY_DIR})
  set_tests_properties(browser_dashboard PROPERTIES LABELS browser TIMEOUT 180)
  ringfort_schedule(ALONE browser_dashboard)
else()
  message(STATUS "The dashboard is not tested in a browser: scripts/setup --tests installs what that needs")
endif()
