quorate_test(NAME machine_tests SOURCES apply_rules_test.cpp format_test.cpp full_memory_test.cpp machine_test.cpp
              memory_limit_test.cpp memory_reserves_test.cpp snapshot_loader_test.cpp
              "${PROJECT_SOURCE_DIR}/tests/backup/sample_backup.cpp"
              "${PROJECT_SOURCE_DIR}/tests/membership/situations.cpp")
target_compile_definitions(machine_tests PRIVATE QUORATE_MACHINE_TESTS="tests/machine")
