# The tutorial's service as a project of its own, which compiles quorate too (docs/tutorial.md).
cmake_minimum_required(VERSION 3.24)
project(shop LANGUAGES CXX)
include(FetchContent)
set(QUORATE_BUILD_SERVICE ON)
FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_REPOSITORY}" GIT_TAG eb89ba9b8b556fa03f9c1e428f3b7d7425d26c66)
FetchContent_MakeAvailable(quorate)
add_executable(shop shop.cpp)
target_link_libraries(shop PRIVATE quorate::service)
