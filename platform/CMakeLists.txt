# Operating system wrappers for the modules outside the runtime. They use only the public headers and no CAF, so they
# are also available in builds without actors.
find_package(Threads REQUIRED)

add_library(quorate_platform OBJECT crash_hook.cpp descriptor.cpp file_limit.cpp isolated_call.cpp signal_blocker.cpp process_memory.cpp sockets.cpp task_thread.cpp)
quorate_compile_settings(quorate_platform)
quorate_even_parts(quorate_platform 1)
target_include_directories(quorate_platform PRIVATE "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
# Private, because Threads adds -pthread, which is incompatible with the precompiled CAF header.
target_link_libraries(quorate_platform PRIVATE Threads::Threads)
