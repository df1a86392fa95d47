set(disk_sources)
if(QUORATE_BUILD_ROCKSDB)
  set(disk_sources crash_test.cpp "${PROJECT_SOURCE_DIR}/tests/storage/simulated_disk.cpp"
                   "${PROJECT_SOURCE_DIR}/tests/storage/simulated_files.cpp")
endif()

quorate_test(
  NAME recover_tests
  SOURCES comparison_test.cpp failed_entry_test.cpp forced_test.cpp left_disk.cpp survivor_test.cpp
          "${PROJECT_SOURCE_DIR}/tests/membership/situations.cpp" ${disk_sources})

# On directories that real nodes have written.
if(QUORATE_BUILD_ROCKSDB)
  quorate_test(
    NAME recover_directory_tests
    SOURCES aborting_entry_test.cpp directories_test.cpp refusals_test.cpp
    ACTORS
    TIMEOUT 300)
endif()
