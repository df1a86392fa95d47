# The tutorial's service as a project of its own, which compiles quorate too (docs/tutorial.md).
cmake_minimum_required(VERSION 3.24)
project(shop LANGUAGES CXX)
include(FetchContent)
set(QUORATE_BUILD_SERVICE ON)
FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_REPOSITORY}" GIT_TAG eff1fdaa3dce05adf4629a3f40fcbbc3e66445ac)
FetchContent_MakeAvailable(quorate)
add_executable(shop shop.cpp)
target_link_libraries(shop PRIVATE quorate::service)
