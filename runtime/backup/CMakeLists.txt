# The backup file format, and its conversion to the first snapshot of a new cluster. Offline and free of I/O.
quorate_runtime_sources(file_format.cpp history_filter.cpp pauses.cpp restored.cpp)
# Import and export of etcd snapshots.
quorate_runtime_sources(etcd/bolt_reader.cpp etcd/bolt_writer.cpp etcd/records.cpp etcd/auth_import.cpp
                        etcd/snapshot_export.cpp etcd/snapshot_import.cpp)
