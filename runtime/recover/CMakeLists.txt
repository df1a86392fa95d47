# Recovers a single-node cluster from one surviving disk. Offline and free of I/O.
quorate_runtime_sources(comparison.cpp failed_entry.cpp forced.cpp losses.cpp survivor.cpp)
