quorate_test(NAME client_tests SOURCES caller_test.cpp lock_queue_entry_test.cpp slow_leader_test.cpp range_cache_test.cpp keep_alive_scheduler_test.cpp
                                       watch_client_test.cpp forwarding_routes_test.cpp list_budget_test.cpp corrected_clock_test.cpp)
