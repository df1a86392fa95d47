# A node's on-disk storage. Compiled with the runtime, which doesn't depend on it.
quorate_runtime_sources(crc32c.cpp durable_mark.cpp engine.cpp engine_files.cpp formats.cpp host_files.cpp life.cpp
                        log_check.cpp log_files.cpp paged_io.cpp recovery.cpp store.cpp threads.cpp)
