# The tutorial's service as a project of its own, which compiles quorate too (docs/tutorial.md).
cmake_minimum_required(VERSION 4.4)
project(tickets LANGUAGES CXX)
include(FetchContent)
set(QUORATE_BUILD_SERVICE ON)
FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_REPOSITORY}" GIT_TAG 6c06e0bad2496ef4b52a35ac4de650a4b6c90202)
FetchContent_MakeAvailable(quorate)
add_executable(tickets tickets.cpp)
target_link_libraries(tickets PRIVATE quorate::service)
