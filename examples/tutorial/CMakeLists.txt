# The tutorial's service as a project of its own, which compiles quorate too (docs/tutorial.md).
cmake_minimum_required(VERSION 3.24)
project(shop LANGUAGES CXX)
include(FetchContent)
set(QUORATE_BUILD_SERVICE ON)
FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_REPOSITORY}" GIT_TAG ee513b8734d00a87f28ab7336c63d9a5597fcd27)
FetchContent_MakeAvailable(quorate)
add_executable(shop shop.cpp)
target_link_libraries(shop PRIVATE quorate::service)
