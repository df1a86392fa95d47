# The tutorial's service as a project of its own, which compiles quorate too (docs/tutorial.md).
cmake_minimum_required(VERSION 3.24)
project(shop LANGUAGES CXX)
include(FetchContent)
set(QUORATE_BUILD_SERVICE ON)
FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_REPOSITORY}" GIT_TAG 4dc881aec1bb25e00455f5ddd18809c71ec7948c)
FetchContent_MakeAvailable(quorate)
add_executable(shop shop.cpp)
target_link_libraries(shop PRIVATE quorate::service)
