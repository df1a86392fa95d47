# The tutorial's service as a project of its own, which compiles quorate too (docs/tutorial.md).
cmake_minimum_required(VERSION 3.24)
project(shop LANGUAGES CXX)
include(FetchContent)
set(QUORATE_BUILD_SERVICE ON)
FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_REPOSITORY}" GIT_TAG ba4006423dcfc8b6c0d97aa54714eb25e1db54d2)
FetchContent_MakeAvailable(quorate)
add_executable(shop shop.cpp)
target_link_libraries(shop PRIVATE quorate::service)
