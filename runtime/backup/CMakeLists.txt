# A backup as a file, and the first snapshot of a new cluster from it: offline, pure.
quorate_runtime_sources(file_format.cpp restored.cpp)
# Snapshots of etcd, in and out.
quorate_runtime_sources(etcd/bolt_reader.cpp etcd/bolt_writer.cpp etcd/records.cpp etcd/auth_import.cpp
                        etcd/snapshot_export.cpp etcd/snapshot_import.cpp)
