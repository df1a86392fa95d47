# The JSON APIs of entities, queues and the console, with real processes.
find_package(Python3 COMPONENTS Interpreter)
if(NOT TARGET quorate_ledger OR NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB OR NOT Python3_FOUND)
  return()
endif()

add_custom_target(http_programs ALL)
add_dependencies(http_programs quorate_app tested_chat tested_ledger tested_saga)

# Declares a test for each of the named functions of a script. The functions after UNSANITIZED are too slow with a sanitizer.
function(quorate_http_tests python script)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" UNSANITIZED)
  set(command "${python}" -B "${CMAKE_CURRENT_SOURCE_DIR}/${script}" $<TARGET_FILE:quorate_app>)
  foreach(name IN LISTS arg_UNPARSED_ARGUMENTS arg_UNSANITIZED)
    if(name IN_LIST arg_UNSANITIZED)
      quorate_add_test(NAME http.${name} FIXED_PORTS COMMAND ${command} $<TARGET_FILE:quorate_ledger>
                                                             $<TARGET_FILE:quorate_saga> $<TARGET_FILE:quorate_chat> ${name})
      set_tests_properties(http.${name} PROPERTIES TIMEOUT 600)
    else()
      quorate_add_sanitized_test(http.${name} ${command} $<TARGET_FILE:tested_ledger> $<TARGET_FILE:tested_saga>
                                 $<TARGET_FILE:tested_chat> ${name})
    endif()
    set_tests_properties(
      http.${name} PROPERTIES ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/durable:${PROJECT_SOURCE_DIR}/tests/page")
  endforeach()
endfunction()

quorate_http_tests("${Python3_EXECUTABLE}" grant_matrix_test.py
                   each_grant_permits_only_its_routes
                   UNSANITIZED each_grant_permits_only_its_commands)
quorate_http_tests("${Python3_EXECUTABLE}" access_test.py
                   auth_status_names_the_roles_that_may_read_but_not_call
                   a_command_without_credentials_is_refused
                   a_read_only_grant_ends_the_access_of_an_established_caller
                   removing_a_user_ends_the_access_of_an_established_caller
                   a_new_password_ends_the_access_of_an_established_caller
                   a_waiting_worker_gets_no_job_after_losing_its_grant
                   a_wrong_password_works_as_soon_as_it_becomes_right
                   a_flood_of_wrong_passwords_delays_no_other_user)
quorate_http_tests("${Python3_EXECUTABLE}" trace_test.py
                   one_trace_spans_the_order_the_stock_and_the_worker
                   the_saga_logs_no_trace_by_default)
quorate_http_tests("${Python3_EXECUTABLE}" ingress_test.py
                   only_allowed_hosts_are_served
                   headers_are_limited_to_64_kib
                   a_port_with_its_own_certificate_accepts_tls_1_2
                   bad_origins_and_hosts_are_refused_at_the_start)
quorate_http_tests("${Python3_EXECUTABLE}" idle_workers_test.py
                   idle_workers_are_served_until_the_shutdown
                   workers_that_disconnect_leave_no_claim_and_no_lease
                   polls_that_time_out_leave_no_lease
                   UNSANITIZED two_thousand_idle_workers_are_served_without_threads)
quorate_http_tests("${Python3_EXECUTABLE}" routing_test.py
                   any_process_accepts_any_set
                   a_mistyped_path_creates_no_set_and_no_label)
quorate_http_tests("${Python3_EXECUTABLE}" waiting_test.py
                   a_request_waits_for_the_outcome_as_long_as_it_prefers
                   a_stream_ends_with_its_entity_s_last_event
                   a_stream_resumes_at_its_cursor_and_writes_nothing
                   a_stream_ends_when_its_user_loses_the_grant
                   a_slow_reader_holds_bounded_memory_and_misses_nothing
                   idle_streams_need_no_threads_and_delay_no_shutdown
                   a_development_node_keeps_its_rows_in_a_backup)
quorate_http_tests("${Python3_EXECUTABLE}" disconnect_test.py
                   resets_and_erasures_leave_no_waiter
                   clients_connect_during_starts_and_shutdowns)
# Selenium is a package of the system's Python, as in tests/page.
quorate_http_tests(/usr/bin/python3 browser_test.py only_pages_of_allowed_origins_call_entities)
quorate_http_tests(/usr/bin/python3 chat_test.py
                   two_windows_chat_through_a_rolling_restart_and_a_kill
                   the_console_shows_each_row)
