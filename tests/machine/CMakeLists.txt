quorate_test(NAME machine_tests SOURCES format_test.cpp full_memory_test.cpp machine_test.cpp
              memory_limit_test.cpp)
target_compile_definitions(machine_tests PRIVATE QUORATE_MACHINE_TESTS="tests/machine")
