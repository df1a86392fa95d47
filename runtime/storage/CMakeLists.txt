# A node's storage interface, and an in-memory implementation.
quorate_runtime_sources(emulated_files.cpp image.cpp memory_store.cpp records.cpp recovery.cpp
                        disk_space_gauge.cpp write_rules.cpp)
