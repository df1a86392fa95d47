quorate_test(NAME platform_tests SOURCES isolated_call_test.cpp signal_blocker_test.cpp process_memory_test.cpp sockets_test.cpp
                                         task_pool_test.cpp pool_growth_test.cpp
             LIBRARIES quorate_platform)
