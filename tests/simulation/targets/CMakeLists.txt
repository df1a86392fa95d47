# A separate project, which scripts/simulation-targets builds against an installed quorate.
cmake_minimum_required(VERSION 4.4)
project(simulation_targets LANGUAGES CXX)

find_package(quorate 0.8 REQUIRED COMPONENTS simulation)
add_executable(simulation_targets main.cpp ../held_out_bugs.cpp ../user_bugs.cpp)
target_include_directories(simulation_targets PRIVATE ../../..)
target_link_libraries(simulation_targets PRIVATE quorate::simulation)
