# Tests with a real PostgreSQL server, which server.py starts. scripts/test runs none of them.
find_package(Python3 COMPONENTS Interpreter)
if(NOT TARGET quorate_postgres OR NOT Python3_FOUND)
  return()
endif()
set(python env "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/durable" "${Python3_EXECUTABLE}" -B)

add_executable(postgres_tests connection_test.cpp items_test.cpp)
quorate_compile_settings(postgres_tests)
target_include_directories(postgres_tests SYSTEM PRIVATE "${QUORATE_LIBPQ_INCLUDE_DIR}")
target_link_libraries(postgres_tests PRIVATE quorate_postgres quorate_runtime_checked GTest::gtest_main GTest::gmock)
# This test uses TLS; the tests below use plain connections.
quorate_add_test(NAME postgres.executes_all_requests FIXED_PORTS
                 COMMAND ${python} "${CMAKE_CURRENT_SOURCE_DIR}/server.py" --tls $<TARGET_FILE:postgres_tests>)
set_tests_properties(postgres.executes_all_requests PROPERTIES TIMEOUT 600)

if(NOT TARGET quorate_ledger OR NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()
set(programs $<TARGET_FILE:quorate_app> $<TARGET_FILE:released_ledger>)
foreach(case attaches_and_detaches_a_set refuses_entities_without_the_right_database restores_both_systems
             works_through_pgbouncer adopts_the_states_after_the_store_is_lost notices_a_store_from_copied_directories
             moves_to_a_logical_replica protects_the_original_database_from_a_copy keeps_hosts_without_the_database_out)
  quorate_add_test(NAME postgres.${case} FIXED_PORTS
                   COMMAND ${python} "${CMAKE_CURRENT_SOURCE_DIR}/operations.py" ${programs} ${case})
  set_tests_properties(postgres.${case} PROPERTIES TIMEOUT 600)
endforeach()
set_tests_properties(postgres.works_through_pgbouncer postgres.notices_a_store_from_copied_directories
                     postgres.moves_to_a_logical_replica postgres.keeps_hosts_without_the_database_out PROPERTIES LABELS long)
quorate_add_test(NAME postgres.converts_a_loaded_saga FIXED_PORTS
                 COMMAND ${python} "${CMAKE_CURRENT_SOURCE_DIR}/saga_upgrade.py" $<TARGET_FILE:quorate_app>
                         $<TARGET_FILE:quorate_saga> "${PROJECT_SOURCE_DIR}/build/released/0.7.0")
set_tests_properties(postgres.converts_a_loaded_saga PROPERTIES TIMEOUT 1200 LABELS long-released)

set(sql_set_faults ${python} "${CMAKE_CURRENT_SOURCE_DIR}/sql_set_faults.py" $<TARGET_FILE:quorate_app>)
quorate_add_test(NAME postgres.saga_survives_kills_a_failover_and_restores FIXED_PORTS
                 COMMAND ${sql_set_faults} $<TARGET_FILE:quorate_saga> saga)
set_tests_properties(postgres.saga_survives_kills_a_failover_and_restores PROPERTIES TIMEOUT 900)
quorate_add_test(NAME postgres.saga_survives_a_lag_of_a_minute FIXED_PORTS
                 COMMAND ${sql_set_faults} $<TARGET_FILE:quorate_saga> saga --lag 60 --pgbouncer)
quorate_add_test(NAME postgres.ledger_survives_twenty_minutes_of_faults FIXED_PORTS
                 COMMAND ${sql_set_faults} $<TARGET_FILE:released_ledger> ledger --seconds 1200 --pgbouncer)
quorate_add_test(NAME postgres.saga_runs_on_citus FIXED_PORTS
                 COMMAND ${python} "${CMAKE_CURRENT_SOURCE_DIR}/citus.py" $<TARGET_FILE:quorate_app> $<TARGET_FILE:quorate_saga>)
set_tests_properties(postgres.saga_survives_a_lag_of_a_minute postgres.ledger_survives_twenty_minutes_of_faults
                     postgres.saga_runs_on_citus PROPERTIES TIMEOUT 1800 RUN_SERIAL TRUE LABELS long SKIP_RETURN_CODE 77)

foreach(storage store sql)
  set(name backend.survives_kills_imports_and_removals.${storage})
  quorate_add_test(NAME ${name} FIXED_PORTS COMMAND ${python} "${CMAKE_CURRENT_SOURCE_DIR}/backend_faults.py"
                                                    $<TARGET_FILE:quorate_app> $<TARGET_FILE:quorate_backend> ${storage})
  # The racers' password hashes take 15 CPU-seconds, and must all end within a request's timeout.
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 RUN_SERIAL TRUE LABELS long)
endforeach()

# The frozen tables and stores of tests/released/data.
foreach(release 0.5.0 0.6.0 0.7.0)
  quorate_add_test(NAME postgres.tables_of_${release}_open FIXED_PORTS
                   COMMAND ${python} "${CMAKE_CURRENT_SOURCE_DIR}/server.py" bash
                           "${PROJECT_SOURCE_DIR}/tests/released/data/opens_postgres_test" $<TARGET_FILE:quorate_app>
                           $<TARGET_FILE:quorate_saga> ${release})
  set_tests_properties(postgres.tables_of_${release}_open PROPERTIES TIMEOUT 600)
endforeach()
