# Recovers a single-node cluster from one surviving disk. Offline; reads through the storage interface.
quorate_runtime_sources(comparison.cpp failed_entry.cpp forced.cpp losses.cpp stored_log.cpp survivor.cpp)
