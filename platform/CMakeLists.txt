# What the modules around the runtime need of the operating system. Sees the public headers only, and
# no CAF, so it is built without actors, too.
find_package(Threads REQUIRED)

add_library(quorate_platform OBJECT crash_hook.cpp descriptor.cpp file_limit.cpp signal_blocker.cpp process_memory.cpp sockets.cpp task_thread.cpp)
quorate_compile_settings(quorate_platform)
quorate_even_parts(quorate_platform 1)
target_include_directories(quorate_platform PRIVATE "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
# Private: it brings -pthread, with which a precompiled CAF can't be used.
target_link_libraries(quorate_platform PRIVATE Threads::Threads)
