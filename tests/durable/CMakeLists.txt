quorate_test(NAME durable_tests SOURCES callers_test.cpp crash_test.cpp delivery_test.cpp
                                        edits_test.cpp engine_test.cpp evolution_test.cpp format_test.cpp history_test.cpp
                                        import_plan_test.cpp lines_test.cpp memory_test.cpp ordering_test.cpp overload_test.cpp
                                        reminder_table_test.cpp rewriter_test.cpp rows_test.cpp sql_administration_test.cpp
                                        sql_set_test.cpp
                                        timeouts_test.cpp unknown_fields_test.cpp waiting_test.cpp)
quorate_test(NAME durable_api_tests SOURCES backlog_test.cpp changed_types_test.cpp connect_test.cpp
                                            durable_api_test.cpp operations_test.cpp questions_test.cpp replies_test.cpp
                                            retry_api_test.cpp rows_api_test.cpp trace_test.cpp waiting_api_test.cpp ACTORS)
quorate_test(NAME typed_jobs_tests SOURCES large_schemas_test.cpp release_pairs_test.cpp transport_evolution_test.cpp
                                           typed_jobs_test.cpp ACTORS LIBRARIES nlohmann_json::nlohmann_json)
# A program of its own, because `quorate::testing` would hide GoogleTest's namespace from the other tests.
quorate_test(NAME durable_handler_tests SOURCES database_api_test.cpp database_health_test.cpp deferred_replies_test.cpp
                                                durable_set_test.cpp indexes_test.cpp
                                                handler_actions_test.cpp mistakes_test.cpp rewrite_api_test.cpp
                                                safe_defaults_test.cpp transfer_test.cpp transfer_timers_test.cpp
                                                ../../examples/saga/saga_test.cpp
                                                ../../examples/patterns/patterns_test.cpp
                                                ../../examples/tutorial/tickets_test.cpp ACTORS)
quorate_add_test(NAME durable.an_unlisted_message_is_one_compile_error
                 COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/unlisted_message_test" "${CMAKE_CXX_COMPILER}")

set(types_sources codec_test.cpp existing_types_test.cpp)
set(types_libraries nlohmann_json::nlohmann_json)
if(TARGET protobuf::protoc)
  foreach(name bank legacy)
    set(to "${CMAKE_CURRENT_BINARY_DIR}/generated/tests/durable/${name}")
    add_custom_command(
      OUTPUT "${to}.pb.cc" "${to}.pb.h" DEPENDS ${name}.proto VERBATIM
      COMMAND protobuf::protoc -I "${PROJECT_SOURCE_DIR}" --cpp_out generated "${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto")
    list(APPEND test_messages "${to}.pb.cc")
  endforeach()
  file(MAKE_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}/generated")
  add_library(quorate_test_messages STATIC ${test_messages})
  set_target_properties(quorate_test_messages PROPERTIES UNITY_BUILD OFF)
  target_compile_features(quorate_test_messages PRIVATE cxx_std_23)
  target_compile_options(quorate_test_messages PRIVATE -w -O0)
  target_include_directories(quorate_test_messages SYSTEM PUBLIC "${CMAKE_CURRENT_BINARY_DIR}/generated"
                             $<TARGET_PROPERTY:protobuf::libprotobuf,INTERFACE_INCLUDE_DIRECTORIES>)
  # Private, because protobuf may add -pthread, which is incompatible with the precompiled CAF header.
  target_link_libraries(quorate_test_messages PRIVATE protobuf::libprotobuf)
  list(APPEND types_sources protobuf_api_test.cpp protobuf_evolution_test.cpp protobuf_json_test.cpp protobuf_pairs_test.cpp
                            ../support/json_schema.cpp)
  list(APPEND types_libraries quorate_test_messages)
endif()
quorate_test(NAME service_types_tests SOURCES ${types_sources} ACTORS LIBRARIES ${types_libraries})
quorate_add_test(NAME durable.a_json_document_without_its_codec_is_a_compile_error
                 COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/missing_codec_test" "${CMAKE_CXX_COMPILER}")

# The remaining tests start real processes.
find_package(Python3 COMPONENTS Interpreter)
if(NOT TARGET quorate_ledger OR NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB OR NOT Python3_FOUND)
  return()
endif()
foreach(page backend durable durable-operations http monitoring waiting)
  quorate_add_test(NAME manual.${page}_guide_prints_what_it_shows FIXED_PORTS
                   COMMAND bash "${PROJECT_SOURCE_DIR}/tests/apps/transcript_test" "${PROJECT_SOURCE_DIR}/docs/${page}.md"
                           -- $<TARGET_FILE:quorate_app> $<TARGET_FILE:quorate_ledger> $<TARGET_FILE:quorate_saga>
                           $<TARGET_FILE:quorate_chat> $<TARGET_FILE:quorate_backend>
                           "${PROJECT_SOURCE_DIR}/examples/saga/payments.py")
  set_tests_properties(manual.${page}_guide_prints_what_it_shows PROPERTIES TIMEOUT 400)
endforeach()
foreach(name ledger saga)
  set(${name}_faults "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/${name}_faults.py" $<TARGET_FILE:quorate_app>)
endforeach()
quorate_add_test(NAME ledger.survives_a_kill_a_pause_and_restarts FIXED_PORTS
                 COMMAND ${ledger_faults} $<TARGET_FILE:released_ledger> --seconds 0)
set_tests_properties(ledger.survives_a_kill_a_pause_and_restarts PROPERTIES TIMEOUT 400)
quorate_add_sanitized_test(saga.survives_a_kill_a_pause_and_restarts ${saga_faults} $<TARGET_FILE:tested_saga> --seconds 0)
quorate_add_test(NAME saga.survives_twenty_minutes_of_faults FIXED_PORTS
                 COMMAND ${saga_faults} $<TARGET_FILE:quorate_saga> --seconds 1200)
set_tests_properties(saga.survives_twenty_minutes_of_faults PROPERTIES TIMEOUT 1800 RUN_SERIAL TRUE LABELS long)
foreach(processes 1 3)
  set(name chat.fills_its_store_within_its_memory.processes_${processes})
  quorate_add_test(NAME ${name} FIXED_PORTS COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/memory_bound.py"
                                                    $<TARGET_FILE:quorate_chat> ${processes})
  set_tests_properties(${name} PROPERTIES TIMEOUT 1800 RUN_SERIAL TRUE LABELS long SKIP_RETURN_CODE 77)
endforeach()
foreach(name serves_unready_during_the_shutdown_delay answers_its_requests_when_it_stops_without_a_quorum
             fails_no_request_in_a_rolling_restart reports_a_taken_port_before_it_joins)
  quorate_add_sanitized_test(saga.${name} "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/shutdown_test.py"
                             $<TARGET_FILE:tested_saga> ${name})
endforeach()
set_property(TEST saga.fails_no_request_in_a_rolling_restart APPEND PROPERTY LABELS long)
quorate_add_test(NAME saga.has_ports_with_their_own_certificates
                 COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/own_certificates_case" $<TARGET_FILE:quorate_app>
                         $<TARGET_FILE:quorate_saga>)
quorate_add_test(NAME saga.serves_a_generated_client COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/openapi_client_case"
                                                             $<TARGET_FILE:quorate_app> $<TARGET_FILE:quorate_saga>)
set_tests_properties(saga.serves_a_generated_client PROPERTIES TIMEOUT 300 LABELS long)
