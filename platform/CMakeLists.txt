# Operating system wrappers and text formats for the modules outside the runtime. They use only the public headers and no
# CAF, so they are also available in builds without actors.
find_package(Threads REQUIRED)

add_library(quorate_platform OBJECT crash_hook.cpp descriptor.cpp file_limit.cpp isolated_call.cpp json_text.cpp
                                    signal_blocker.cpp process_memory.cpp sockets.cpp task_pool.cpp task_thread.cpp
                                    termination_signals.cpp)
if(QUORATE_BUILD_ACTORS) # Only then is Boost required.
  target_sources(quorate_platform PRIVATE base64.cpp)
  target_include_directories(quorate_platform SYSTEM PRIVATE ${quorate_boost_includes})
endif()
quorate_compile_settings(quorate_platform)
target_include_directories(quorate_platform PRIVATE "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
target_include_directories(quorate_platform SYSTEM PRIVATE ${quorate_json_includes})
# Private, because Threads adds -pthread, which is incompatible with the precompiled CAF header.
target_link_libraries(quorate_platform PRIVATE Threads::Threads)
