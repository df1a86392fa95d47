quorate_test(NAME sharding_tests SOURCES faulty_processes_test.cpp keys_test.cpp known_owners_test.cpp layout_test.cpp
                                         fenced_hosts_test.cpp plan_test.cpp shard_owner_test.cpp shards_test.cpp world.cpp)
quorate_test(NAME calls_tests SOURCES inbound_calls_test.cpp nested_calls_test.cpp outbound_calls_test.cpp
                                      overload_test.cpp shard_calls_test.cpp)
quorate_test(NAME sharding_api_tests SOURCES calls_api_test.cpp shards_api_test.cpp ACTORS)

# The remaining tests pause, kill and restart real processes.
if(NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

find_package(Boost REQUIRED COMPONENTS program_options)
quorate_executable(NAME shard_worker SOURCES call_load.cpp shard_worker.cpp LIBRARIES Boost::program_options)
target_include_directories(shard_worker PRIVATE "${PROJECT_SOURCE_DIR}")

function(quorate_shards_test name script)
  quorate_add_test(NAME shards.${name} COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/${script}" $<TARGET_FILE:quorate_app>
                                               $<TARGET_FILE:shard_worker> ${ARGN})
  set_tests_properties(shards.${name} PROPERTIES TIMEOUT 600)
endfunction()

quorate_shards_test(move_twice_at_most_in_a_rolling_restart shards_restart_test)
quorate_shards_test(move_only_when_their_process_is_gone shards_faults_test)
quorate_shards_test(move_although_memory_is_full shards_memory_test)
quorate_shards_test(answer_all_calls_in_a_rolling_restart calls_restart_test 3 chains)
quorate_shards_test(answer_all_calls_of_a_stalled_caller calls_restart_test 3 stall)
quorate_shards_test(answer_all_calls_in_20_restarts calls_restart_test 20 chains)
set_tests_properties(shards.answer_all_calls_in_20_restarts PROPERTIES TIMEOUT 1500)
quorate_shards_test(answer_each_call_once_when_a_process_is_gone calls_faults_test)
quorate_shards_test(stay_during_an_upgrade shards_upgrade_test)
set_tests_properties(shards.stay_during_an_upgrade PROPERTIES LABELS long-released)

# tests/simulation/failover_test.cpp checks the same for each change, in virtual time.
set_tests_properties(
  shards.move_twice_at_most_in_a_rolling_restart shards.move_only_when_their_process_is_gone
  shards.answer_all_calls_in_20_restarts shards.answer_each_call_once_when_a_process_is_gone PROPERTIES LABELS long)
quorate_quick_tests(shards.move_although_memory_is_full NEEDS quorate_app shard_worker)
