# The JSON APIs of entities, queues and the console, with real processes.
find_package(Python3 COMPONENTS Interpreter)
if(NOT TARGET quorate_ledger OR NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB OR NOT Python3_FOUND)
  return()
endif()

quorate_executable(NAME probe_service SOURCES probe_service.cpp
                   LIBRARIES quorate::service OpenSSL::Crypto nlohmann_json::nlohmann_json)
add_custom_target(http_programs ALL)
add_dependencies(http_programs probe_service quorate_app tested_chat tested_ledger tested_saga)

# Declares a test for each of the named functions of a script. The functions after UNSANITIZED are too slow with a sanitizer.
function(quorate_http_tests python script)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" UNSANITIZED)
  set(command "${python}" -B "${CMAKE_CURRENT_SOURCE_DIR}/${script}" $<TARGET_FILE:quorate_app>)
  foreach(name IN LISTS arg_UNPARSED_ARGUMENTS arg_UNSANITIZED)
    if(name IN_LIST arg_UNSANITIZED)
      quorate_add_test(NAME http.${name} FIXED_PORTS COMMAND ${command} $<TARGET_FILE:released_ledger>
                                                             $<TARGET_FILE:quorate_saga> $<TARGET_FILE:quorate_chat> ${name})
      set_tests_properties(http.${name} PROPERTIES TIMEOUT 600)
    else()
      quorate_add_sanitized_test(http.${name} ${command} $<TARGET_FILE:tested_ledger> $<TARGET_FILE:tested_saga>
                                 $<TARGET_FILE:tested_chat> ${name})
    endif()
    set_tests_properties(
      http.${name} PROPERTIES ENVIRONMENT
      "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/durable:${PROJECT_SOURCE_DIR}/tests/page:${PROJECT_SOURCE_DIR}/tests/postgres;PROBE_SERVICE=$<TARGET_FILE:probe_service>")
  endforeach()
endfunction()

quorate_http_tests("${Python3_EXECUTABLE}" grant_matrix_test.py
                   each_grant_permits_only_its_routes
                   UNSANITIZED each_grant_permits_only_its_commands)
quorate_http_tests("${Python3_EXECUTABLE}" access_test.py
                   a_command_without_credentials_is_refused
                   a_read_only_grant_ends_the_access_of_an_established_caller
                   removing_a_user_ends_the_access_of_an_established_caller
                   a_new_password_ends_the_access_of_an_established_caller
                   a_waiting_worker_gets_no_job_after_losing_its_grant
                   a_wrong_password_works_as_soon_as_it_becomes_right
                   a_flood_of_wrong_passwords_delays_no_other_user)
quorate_http_tests("${Python3_EXECUTABLE}" trace_test.py
                   one_trace_spans_the_order_the_stock_and_the_worker
                   a_job_s_worker_gets_the_tracestate
                   the_saga_logs_no_trace_by_default)
quorate_http_tests("${Python3_EXECUTABLE}" ingress_test.py
                   only_allowed_hosts_are_served
                   a_local_port_serves_a_foreign_host_only_with_a_password
                   a_missing_or_repeated_host_is_refused
                   the_server_s_own_refusals_reach_pages_and_the_log
                   headers_are_limited_to_64_kib
                   a_port_with_its_own_certificate_accepts_tls_1_2
                   bad_origins_and_hosts_are_refused_at_the_start)
quorate_http_tests("${Python3_EXECUTABLE}" idle_workers_test.py
                   idle_workers_are_served_until_the_shutdown
                   workers_that_disconnect_leave_no_claim_and_no_lease
                   polls_that_time_out_leave_no_lease
                   UNSANITIZED two_thousand_idle_workers_are_served_without_threads)
quorate_http_tests("${Python3_EXECUTABLE}" routing_test.py
                   a_gateway_accepts_named_sets_and_the_examples_only_their_own
                   a_port_that_names_no_sets_serves_only_its_hosted_sets
                   a_mistyped_path_creates_no_set_and_no_label)
quorate_http_tests("${Python3_EXECUTABLE}" waiting_test.py
                   a_request_waits_for_the_outcome_as_long_as_it_prefers
                   a_stream_ends_with_its_entity_s_last_event
                   a_stream_resumes_at_its_cursor_and_writes_nothing
                   a_cursor_from_before_an_erasure_skips_no_later_event
                   a_stream_ends_when_its_user_loses_the_grant
                   a_slow_reader_holds_bounded_memory_and_misses_nothing
                   idle_streams_need_no_threads_and_delay_no_shutdown
                   a_development_node_keeps_its_rows_in_a_backup)
quorate_http_tests("${Python3_EXECUTABLE}" reads_test.py
                   a_stale_read_needs_no_quorum
                   a_follower_s_read_needs_no_heartbeat_round)
quorate_http_tests("${Python3_EXECUTABLE}" disconnect_test.py
                   resets_and_erasures_leave_no_waiter
                   clients_connect_during_starts_and_shutdowns)
quorate_http_tests("${Python3_EXECUTABLE}" callers_test.py
                   each_port_reaches_only_the_sets_that_both_sides_allow
                   a_hook_s_name_reaches_waits_streams_and_the_log
                   a_cluster_s_user_is_the_caller
                   a_hung_hook_does_not_delay_the_hand_off
                   a_command_gets_only_its_own_user_s_stored_reply)
quorate_http_tests("${Python3_EXECUTABLE}" webhooks_test.py
                   a_signed_webhook_takes_effect_once
                   a_github_webhook_has_its_id_and_type_in_headers
                   UNSANITIZED the_standardwebhooks_package_is_a_sender)
set_tests_properties(http.the_standardwebhooks_package_is_a_sender PROPERTIES LABELS long SKIP_RETURN_CODE 77)
quorate_http_tests("${Python3_EXECUTABLE}" streams_test.py
                   a_stream_s_message_takes_its_fields_from_the_query
                   a_filtered_stream_advances_its_cursor_without_an_event
                   streams_share_a_read_only_with_the_same_caller_and_query
                   temporary_failures_are_events_and_are_counted
                   a_stream_sends_no_event_a_second_after_a_logout
                   an_idle_stream_gets_comments_without_handler_calls)
quorate_add_test(NAME http.upgrades_and_rolls_back_a_chat_with_open_streams FIXED_PORTS
                 COMMAND env "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/durable" "${Python3_EXECUTABLE}" -B
                         "${CMAKE_CURRENT_SOURCE_DIR}/chat_upgrade.py" $<TARGET_FILE:quorate_app> $<TARGET_FILE:quorate_chat>
                         "${PROJECT_SOURCE_DIR}/build/released/0.7.0")
set_tests_properties(http.upgrades_and_rolls_back_a_chat_with_open_streams PROPERTIES TIMEOUT 1200 LABELS long-released)
# Selenium is a package of the system's Python, as in tests/page.
quorate_http_tests(/usr/bin/python3 browser_test.py only_pages_of_allowed_origins_call_entities)
quorate_http_tests(/usr/bin/python3 chat_test.py
                   two_windows_chat_through_a_rolling_restart_and_a_kill
                   two_users_chat_through_a_lost_quorum_under_their_own_names
                   windows_of_one_browser_have_their_own_logins_and_lose_no_line
                   the_console_shows_each_row)
quorate_http_tests(/usr/bin/python3 streams_test.py UNSANITIZED both_event_sources_survive_temporary_failures)
set_tests_properties(http.both_event_sources_survive_temporary_failures PROPERTIES LABELS long SKIP_RETURN_CODE 77)
quorate_http_tests(/usr/bin/python3 repair_test.py
                   a_viewer_sees_only_readable_sets_and_a_port_imports_nothing
                   calls_and_imports_are_logged
                   only_the_console_s_own_port_serves_data
                   UNSANITIZED a_million_states_pass_in_constant_memory a_set_is_renamed an_sql_table_is_loaded
                               the_console_finds_a_stuck_order_and_a_missing_article)
set_tests_properties(http.a_million_states_pass_in_constant_memory PROPERTIES LABELS long TIMEOUT 1800)
