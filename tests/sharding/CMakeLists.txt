quorate_test(NAME sharding_tests SOURCES faulty_processes_test.cpp keys_test.cpp known_holders_test.cpp plan_test.cpp
                                         shard_holder_test.cpp shards_test.cpp world.cpp)
quorate_test(NAME calls_tests SOURCES inbound_calls_test.cpp outbound_calls_test.cpp shard_calls_test.cpp)
