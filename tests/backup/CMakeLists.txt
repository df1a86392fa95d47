set(disk_sources)
if(QUORATE_BUILD_ROCKSDB)
  set(disk_sources crash_test.cpp "${PROJECT_SOURCE_DIR}/tests/storage/simulated_disk.cpp"
                   "${PROJECT_SOURCE_DIR}/tests/storage/simulated_files.cpp")
endif()

quorate_test(
  NAME backup_tests
  SOURCES bolt_test.cpp etcd_snapshot_test.cpp file_format_test.cpp output_file_test.cpp restored_test.cpp sample_backup.cpp
          history_filter_test.cpp pauses_test.cpp
          "${PROJECT_SOURCE_DIR}/actors/client/backup/output_file.cpp"
          "${PROJECT_SOURCE_DIR}/tests/membership/situations.cpp" ${disk_sources}
  LIBRARIES quorate_platform)

# These tests back up an in-process cluster to real files through the public API.
if(QUORATE_BUILD_ROCKSDB)
  quorate_test(
    NAME backup_file_tests
    SOURCES files_test.cpp
    ACTORS
    TIMEOUT 300)
endif()
