quorate_test(NAME job_tests SOURCES dispatcher_test.cpp queue_worker_test.cpp schedule_firing_test.cpp schedule_rule_test.cpp)
