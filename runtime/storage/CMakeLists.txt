# What a node needs from a disk, and a disk in memory.
quorate_runtime_sources(image.cpp memory_store.cpp records.cpp recovery.cpp
                        disk_space_gauge.cpp write_rules.cpp)
