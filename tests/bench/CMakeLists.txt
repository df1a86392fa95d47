find_package(Boost REQUIRED COMPONENTS program_options)

# The pure parts of the load program: nothing of CAF, so they are tested where no actors are built,
# too.
set(load "${PROJECT_SOURCE_DIR}/bench/kv_load")
quorate_test(
  NAME bench_tests
  SOURCES watch_log_test.cpp histogram_test.cpp history_test.cpp options_test.cpp report_test.cpp tally_test.cpp
          workload_test.cpp ${load}/chaos_counts.cpp ${load}/disk.cpp ${load}/histogram.cpp ${load}/history.cpp ${load}/options.cpp
          ${load}/report.cpp ${load}/tally.cpp ${load}/watches/watch_log.cpp
          ${load}/workload.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)

# The program itself. Bash, because exit codes and streams are what is tested.
if(TARGET quorate_kv_load)
  set(load_test bash "${CMAKE_CURRENT_SOURCE_DIR}/kv_load_test" $<TARGET_FILE:quorate_kv_load>)
  quorate_add_test(NAME kv_load.refuses_wrong_usage COMMAND ${load_test} usage)
  quorate_add_test(NAME kv_load.ends_with_a_line_of_json COMMAND ${load_test} json)
  quorate_add_test(NAME kv_load.writes_a_line_for_every_operation COMMAND ${load_test} history)
  quorate_add_test(NAME kv_load.stays_linearizable_in_chaos COMMAND ${load_test} chaos
                                                                     $<TARGET_FILE:check_history>)
  quorate_add_test(NAME kv_load.checks_ranges_transactions_and_watches COMMAND ${load_test} watches
                                                                               $<TARGET_FILE:check_history>)
  quorate_add_test(NAME kv_load.has_thousands_of_watches COMMAND ${load_test} many_watches)
  quorate_add_test(NAME kv_load.watches_miss_nothing_in_chaos COMMAND ${load_test} store_chaos
                                                                      $<TARGET_FILE:check_history>)
  quorate_add_test(NAME kv_load.watches_miss_nothing_in_a_minute_of_chaos
                   COMMAND ${load_test} store_chaos $<TARGET_FILE:check_history> 60)
  set_tests_properties(kv_load.watches_miss_nothing_in_a_minute_of_chaos PROPERTIES TIMEOUT 300 RUN_SERIAL TRUE LABELS
                                                                                    long)
  if(QUORATE_BUILD_ROCKSDB)
    quorate_add_test(NAME kv_load.syncs_for_many_clients_at_once COMMAND ${load_test} durable)
    set_tests_properties(kv_load.syncs_for_many_clients_at_once PROPERTIES TIMEOUT 60 RUN_SERIAL TRUE)
  endif()
  set_tests_properties(kv_load.refuses_wrong_usage PROPERTIES TIMEOUT 60)
  # They measure time, so they get the processors for themselves.
  set_tests_properties(
    kv_load.ends_with_a_line_of_json kv_load.writes_a_line_for_every_operation kv_load.stays_linearizable_in_chaos
    kv_load.checks_ranges_transactions_and_watches kv_load.has_thousands_of_watches kv_load.watches_miss_nothing_in_chaos
    PROPERTIES TIMEOUT 120 RUN_SERIAL TRUE)
endif()
if(TARGET join_storm)
  quorate_add_test(NAME join_storm.says_what_a_node_costs
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/join_storm_test" $<TARGET_FILE:join_storm>)
  set_tests_properties(join_storm.says_what_a_node_costs PROPERTIES TIMEOUT 180 LABELS long-benchmarks)
endif()

# The comparison with others: its pure parts, and quorate alone, which needs no other packages.
find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
  set(compare "${PROJECT_SOURCE_DIR}/bench/compare")
  quorate_add_test(NAME compare.has_parts_that_do_what_they_say
                   COMMAND "${Python3_EXECUTABLE}" "${compare}/test_compare.py")
  set_tests_properties(compare.has_parts_that_do_what_they_say PROPERTIES TIMEOUT 120)
  quorate_add_test(NAME profile.has_parts_that_do_what_they_say
                   COMMAND "${Python3_EXECUTABLE}" "${PROJECT_SOURCE_DIR}/bench/profile/test_profile.py")
  set_tests_properties(profile.has_parts_that_do_what_they_say PROPERTIES TIMEOUT 60)
  quorate_add_test(NAME availability.judges_pauses_failures_and_sums
                   COMMAND "${Python3_EXECUTABLE}" "${PROJECT_SOURCE_DIR}/bench/availability/test_figures.py")
  set_tests_properties(availability.judges_pauses_failures_and_sums PROPERTIES TIMEOUT 60)
  if(TARGET quorate_kv_load AND TARGET quorate_app AND QUORATE_BUILD_ROCKSDB)
    quorate_add_test(NAME compare.measures_quorate_alone
                     COMMAND "${Python3_EXECUTABLE}" "${compare}/compare" --no-peers --rounds 1 --seconds 0.5
                             --only start,put-1 --binaries "${PROJECT_BINARY_DIR}" --directory "${CMAKE_CURRENT_BINARY_DIR}")
    # It measures time, so it gets the processors for itself.
    set_tests_properties(compare.measures_quorate_alone PROPERTIES TIMEOUT 180 RUN_SERIAL TRUE LABELS long-benchmarks)
    if(TARGET etcd_load)
      quorate_add_test(NAME large_store.measures_every_phase
                       COMMAND "${Python3_EXECUTABLE}" "${compare}/large_store.py" --keys 20000
                               --binaries "${PROJECT_BINARY_DIR}" --directory "${CMAKE_CURRENT_BINARY_DIR}")
      set_tests_properties(large_store.measures_every_phase PROPERTIES TIMEOUT 300 LABELS long-benchmarks
                                                                       PASS_REGULAR_EXPRESSION "restore +[0-9]+ MB")
    endif()
  endif()
endif()

# Omits the rows behind Node's `pg`, which npm can't fetch in a test's network namespace.
if(Python3_FOUND AND TARGET quorate_durable_http AND TARGET quorate_app AND TARGET protobuf::protoc AND QUORATE_BUILD_ROCKSDB)
  quorate_add_test(NAME replicated.prints_ratios_with_their_targets FIXED_PORTS
                   COMMAND "${Python3_EXECUTABLE}" -B "${PROJECT_SOURCE_DIR}/bench/durable_http/replicated.py"
                           --build "${PROJECT_BINARY_DIR}" --only "pgbench,cpu-*" --seconds 1 --rounds 1)
  set_tests_properties(replicated.prints_ratios_with_their_targets PROPERTIES TIMEOUT 600 RUN_SERIAL TRUE LABELS long-benchmarks)
endif()

quorate_add_test(NAME bench_regress.tells_what_costs_more
                 COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/bench_regress_test"
                         "${PROJECT_SOURCE_DIR}/scripts/bench-regress")
set_tests_properties(bench_regress.tells_what_costs_more PROPERTIES TIMEOUT 60)
if(TARGET quorate_counts)
  quorate_add_test(NAME bench_regress.operations_keep_their_counts
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/counts_test" $<TARGET_FILE:quorate_counts>)
endif()
if(TARGET membership_churn)
  quorate_add_test(NAME membership_churn.says_what_changes_of_members_cost
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/membership_churn_test" $<TARGET_FILE:membership_churn>)
  set_tests_properties(membership_churn.says_what_changes_of_members_cost PROPERTIES TIMEOUT 120 LABELS long-benchmarks)
endif()
if(TARGET quorate_failover AND TARGET quorate_app)
  quorate_add_test(NAME failover.says_how_long_a_writer_waits
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/failover_test" $<TARGET_FILE:quorate_failover>
                           $<TARGET_FILE:quorate_app>)
  set_tests_properties(failover.says_how_long_a_writer_waits PROPERTIES TIMEOUT 120 LABELS long-benchmarks)
endif()
if(TARGET shard_moves AND TARGET quorate_app)
  quorate_add_test(NAME shard_moves.says_how_long_shards_are_nobodys
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/shard_moves_test" $<TARGET_FILE:shard_moves>
                           $<TARGET_FILE:quorate_app>)
  set_tests_properties(shard_moves.says_how_long_shards_are_nobodys PROPERTIES TIMEOUT 300 LABELS long-benchmarks)
endif()
if(TARGET quorate_calls AND QUORATE_BUILD_ROCKSDB)
  quorate_add_test(NAME calls.says_what_it_takes_to_ask_the_holder_of_a_shard
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/calls_test" $<TARGET_FILE:quorate_calls>)
  set_tests_properties(calls.says_what_it_takes_to_ask_the_holder_of_a_shard PROPERTIES TIMEOUT 120 LABELS long-benchmarks)
endif()
if(TARGET quorate_queue AND QUORATE_BUILD_ROCKSDB)
  quorate_add_test(NAME queue.says_what_jobs_cost COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/queue_test"
                                                          $<TARGET_FILE:quorate_queue>)
  set_tests_properties(queue.says_what_jobs_cost PROPERTIES TIMEOUT 300 LABELS long-benchmarks)
endif()
if(TARGET etcd_load)
  quorate_add_test(NAME etcd_load.says_what_gRPC_allows COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/etcd_load_test"
                                                                $<TARGET_FILE:etcd_load> $<TARGET_FILE:etcd_ceiling>)
  set_tests_properties(etcd_load.says_what_gRPC_allows PROPERTIES TIMEOUT 120 LABELS long-benchmarks)
endif()
if(TARGET quorate_scale)
  quorate_add_test(NAME scale.says_how_the_cost_of_an_operation_grows
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/scale_test" $<TARGET_FILE:quorate_scale>)
  set_tests_properties(scale.says_how_the_cost_of_an_operation_grows PROPERTIES TIMEOUT 120 LABELS long-benchmarks)
endif()

# It fails by itself unless counter and accounts are what the calls have said.
if(TARGET quorate_procedures)
  quorate_add_test(NAME procedures.are_measured_beside_transactions
                   COMMAND quorate_procedures --clients 8 --seconds 0.2)
  set_tests_properties(procedures.are_measured_beside_transactions PROPERTIES TIMEOUT 120 LABELS long-benchmarks)
endif()

if(TARGET quorate_durable AND QUORATE_BUILD_ROCKSDB)
  quorate_add_test(NAME durable.measures_all_workloads COMMAND quorate_durable --seconds 0.2 --reminders 1000)
  set_tests_properties(durable.measures_all_workloads PROPERTIES TIMEOUT 300 RUN_SERIAL TRUE LABELS long-benchmarks)
endif()
