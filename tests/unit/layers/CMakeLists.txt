# The house against its map, and the program that checks it against planted mistakes.
add_test(NAME layers COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/check-layers)
add_test(NAME layers_selftest
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check_layers_test.py
          ${PROJECT_SOURCE_DIR}/scripts/check-layers)

# The rules of src/protocol/ against the code that keeps them and the tests that play them.
add_test(NAME rules COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/check-rules)
add_test(NAME rules_selftest
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check_rules_test.py
          ${PROJECT_SOURCE_DIR}/scripts/check-rules)
set_tests_properties(layers layers_selftest rules rules_selftest PROPERTIES LABELS unit TIMEOUT 180)

# What the README names is there.
add_test(NAME readme
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/readme_test.py ${PROJECT_SOURCE_DIR})
set_tests_properties(readme PROPERTIES LABELS unit TIMEOUT 180)
ringfort_schedule(WAITS layers layers_selftest rules rules_selftest readme)
