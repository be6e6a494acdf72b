# A project that knows Ringfort only as an installed package.
cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)

find_package(ringfort 0.11 REQUIRED)

add_executable(consumer consumer.cc)
target_link_libraries(consumer PRIVATE ringfort::client)

# The same by the shared library, and with what tests of services get.
add_executable(shared_consumer consumer.cc)
target_link_libraries(shared_consumer PRIVATE ringfort::shared)
add_executable(test_of_a_service test_of_a_service.cc)
target_link_libraries(test_of_a_service PRIVATE ringfort::testing)

add_library(plugin MODULE plugin.cc)
target_link_libraries(plugin PRIVATE ringfort::client)

# The README's example, as it stands there.
add_executable(readme_example ${README_EXAMPLE})
target_link_libraries(readme_example PRIVATE ringfort::client)
