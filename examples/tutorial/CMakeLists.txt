# The tutorial's service as a project of its own, which compiles quorate too (docs/tutorial.md).
cmake_minimum_required(VERSION 3.24)
project(tickets LANGUAGES CXX)
include(FetchContent)
set(QUORATE_BUILD_SERVICE ON)
FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_REPOSITORY}" GIT_TAG bcbbdd4aaa51a907914ab2cfef539d6b8802b0b9)
FetchContent_MakeAvailable(quorate)
add_executable(tickets tickets.cpp)
target_link_libraries(tickets PRIVATE quorate::service)
