quorate_test(NAME durable_tests SOURCES crash_test.cpp delivery_test.cpp edits_test.cpp engine_test.cpp
                                        evolution_test.cpp format_test.cpp)
quorate_test(NAME durable_api_tests SOURCES backlog_test.cpp changed_types_test.cpp connect_test.cpp
                                            durable_api_test.cpp operations_test.cpp ACTORS)

if(TARGET quorate_counter)
  quorate_add_test(NAME example.counter_applies_a_repeated_request_once COMMAND quorate_counter)
  set_tests_properties(example.counter_applies_a_repeated_request_once
                       PROPERTIES TIMEOUT 60 PASS_REGULAR_EXPRESSION "^5\n5\n10\n$")
endif()

# The remaining tests start real processes.
find_package(Python3 COMPONENTS Interpreter)
if(NOT TARGET quorate_ledger OR NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB OR NOT Python3_FOUND)
  return()
endif()
set(programs $<TARGET_FILE:quorate_app> $<TARGET_FILE:quorate_ledger>)
quorate_add_test(NAME manual.durable_guide_prints_what_it_shows FIXED_PORTS
                 COMMAND bash "${PROJECT_SOURCE_DIR}/tests/apps/transcript_test" "${PROJECT_SOURCE_DIR}/docs/durable.md"
                         -- ${programs})
set(ledger_faults "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/ledger_faults.py" ${programs})
quorate_add_test(NAME ledger.survives_a_kill_a_pause_and_restarts FIXED_PORTS COMMAND ${ledger_faults} --seconds 0)
quorate_add_test(NAME ledger.survives_twenty_minutes_of_faults FIXED_PORTS COMMAND ${ledger_faults} --seconds 1200)
set_tests_properties(manual.durable_guide_prints_what_it_shows ledger.survives_a_kill_a_pause_and_restarts
                     PROPERTIES TIMEOUT 400)
set_tests_properties(ledger.survives_twenty_minutes_of_faults PROPERTIES TIMEOUT 1800 RUN_SERIAL TRUE LABELS long)
