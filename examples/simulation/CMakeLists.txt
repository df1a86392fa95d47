# The example of docs/simulation.md, as a separate project that uses an installed quorate.
cmake_minimum_required(VERSION 3.24)
project(counter LANGUAGES CXX)

find_package(quorate 0.7 REQUIRED COMPONENTS simulation)
find_package(GTest REQUIRED)
add_executable(counter_test counter_test.cpp)
target_link_libraries(counter_test PRIVATE quorate::simulation GTest::gtest_main)
