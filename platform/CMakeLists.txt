# Operating system wrappers. They use no CAF, so they are also available in builds without actors.
find_package(Threads REQUIRED)

add_library(quorate_platform OBJECT crash_hook.cpp file_limit.cpp isolated_call.cpp signal_blocker.cpp process_memory.cpp
                                    sockets.cpp task_pool.cpp termination_signals.cpp)
quorate_compile_settings(quorate_platform)
target_compile_options(quorate_platform PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)
target_include_directories(quorate_platform PRIVATE "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
# Private, because Threads adds -pthread, which is incompatible with the precompiled CAF header.
target_link_libraries(quorate_platform PRIVATE Threads::Threads)
