# The example of docs/simulation.md, as a separate project that uses an installed quorate.
cmake_minimum_required(VERSION 4.4)
project(counter LANGUAGES CXX)

find_package(quorate 0.8 REQUIRED COMPONENTS simulation)
find_package(GTest REQUIRED)
add_executable(counter_test counter_test.cpp)
target_link_libraries(counter_test PRIVATE quorate::simulation GTest::gtest_main)

find_package(quorate 0.8 REQUIRED COMPONENTS service simulation)
add_executable(wallet_test wallet_test.cpp)
target_link_libraries(wallet_test PRIVATE quorate::service quorate::simulation GTest::gtest_main)
