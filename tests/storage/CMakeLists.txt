set(rocksdb_sources)
if(QUORATE_BUILD_ROCKSDB)
  set(rocksdb_sources crc32c_test.cpp format_test.cpp host_files_test.cpp lost_files_test.cpp paged_disk_test.cpp
                      rocksdb_snapshots_test.cpp rocksdb_store_test.cpp)
endif()

quorate_test(
  NAME storage_tests
  SOURCES image_test.cpp memory_store_test.cpp records_test.cpp recovery_test.cpp
          room_gauge_test.cpp flush_rate_test.cpp
          ${rocksdb_sources})
target_compile_definitions(storage_tests PRIVATE
                           QUORATE_STORAGE_TESTS="tests/storage")

if(QUORATE_BUILD_ROCKSDB)
  quorate_test(
    NAME disk_fault_tests
    SOURCES disk_faults_test.cpp few_files_test.cpp rate_limiter_test.cpp simulated_disk.cpp simulated_files.cpp small_disk_test.cpp
    LABEL slow
    TIMEOUT 600)
endif()

if(QUORATE_BUILD_ROCKSDB AND TARGET quorate_app)
  quorate_add_test(NAME storage.rocksdb_calls_the_fast_checksum
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/fast_checksum_test" $<TARGET_FILE:quorate_app>)
  set_tests_properties(storage.rocksdb_calls_the_fast_checksum PROPERTIES TIMEOUT 60 SKIP_RETURN_CODE 77)
endif()
