# Programs as embedders write them. Each test is one of them, in a process of its own.
if(NOT QUORATE_BUILD_ACTORS OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

add_executable(embedder main.cpp callbacks.cpp shutdown.cpp memory.cpp objects.cpp process.cpp callback_contract.cpp start.cpp
                        signals.cpp)
quorate_compile_settings(embedder)
target_link_libraries(embedder PRIVATE quorate_checked)

set(programs
    create_clients_in_callbacks
    block_in_leader_task
    block_in_subscription
    blocking_in_reply_callback_fails
    throw_from_all_callbacks
    destroy_the_node
    use_cluster_in_storage_factory
    callbacks_run_once_and_never_inline
    all_callback_methods_are_tested
    destructor_waits_for_a_refused_call
    buffered_updates_are_not_delivered_inline
    callbacks_run_once_on_shutdown
    callbacks_retry_during_shutdown
    destructor_waits_for_callback
    callback_destroys_own_object
    destroy_each_others_objects
    callbacks_exit_their_threads
    hold_the_last_reference
    another_thread_destroys_the_node
    requests_fail_after_stop
    service_receives_signals
    a_handled_fault_fails_only_its_request
    fatal_signal_handlers_can_be_disabled
    a_job_starts_processes_that_can_be_terminated
    a_job_leaves_signals_that_the_service_blocks_later
    change_working_directory
    nodes_report_halt_reason
    provision_requires_a_node
    concurrent_bootstrap_forms_one_cluster
    nodes_report_foreign_cluster
    transitions_list_moved_nodes
    nodes_report_leader_notice)
if(NOT QUORATE_SANITIZE) # Which have ends of their own for a process, and take its memory.
  list(
    APPEND
    programs
    connections_do_not_leak
    leases_do_not_leak
    client_objects_do_not_leak
    exit_code_survives_pending_writes
    exit_from_a_callback
    child_runs_node_after_parent_stopped
    forked_child_can_exit
    exit_with_static_objects
    exit_is_no_halt
    report_descriptor_exhaustion
    report_thread_exhaustion)
endif()
foreach(program IN LISTS programs)
  quorate_add_test(NAME embed.${program} COMMAND embedder ${program})
  set_tests_properties(embed.${program} PROPERTIES TIMEOUT 120)
endforeach()
set_tests_properties(embed.all_callback_methods_are_tested PROPERTIES WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
quorate_quick_tests(embed.concurrent_bootstrap_forms_one_cluster embed.callbacks_run_once_and_never_inline
                    embed.all_callback_methods_are_tested NEEDS embedder)

find_package(Python3 COMPONENTS Interpreter)
if(QUORATE_SANITIZE OR NOT TARGET quorate_service OR NOT Python3_FOUND)
  return()
endif()

set(archives "")
foreach(name checked etcd postgres service)
  if(TARGET quorate_${name})
    list(APPEND archives $<TARGET_FILE:quorate_${name}>)
  endif()
endforeach()
quorate_add_test(NAME embed.private_dependencies_are_private COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/private_symbols_test" ${archives})

add_library(embedded_plugin MODULE plugin.cpp)
quorate_compile_settings(embedded_plugin)
target_include_directories(embedded_plugin SYSTEM PRIVATE ${quorate_boost_includes})
target_link_libraries(embedded_plugin PRIVATE quorate_service quorate_checked)
quorate_add_test(NAME embed.python_loads_a_plugin_with_its_own_asio FIXED_PORTS
                 COMMAND "${Python3_EXECUTABLE}" -c "import ctypes, sys\nsys.exit(ctypes.CDLL(sys.argv[1]).run_plugin())"
                         $<TARGET_FILE:embedded_plugin>)
set_tests_properties(embed.python_loads_a_plugin_with_its_own_asio PROPERTIES TIMEOUT 120)

add_executable(terminating_job terminating_job.cpp)
quorate_compile_settings(terminating_job)
target_link_libraries(terminating_job PRIVATE quorate_service quorate_checked)
quorate_add_test(NAME embed.an_application_s_job_can_terminate_its_child FIXED_PORTS
                 COMMAND $<TARGET_FILE:terminating_job> --name n1 --in-memory --initial-nodes n1=127.0.0.1:7411
                         --http off --api off)
set_tests_properties(embed.an_application_s_job_can_terminate_its_child PROPERTIES TIMEOUT 120)

if(TARGET grpc_bank) # grpcio is a package of the system's Python.
  quorate_add_test(NAME embed.grpc_example_survives_restarts_and_a_kill FIXED_PORTS
                   COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/grpc_test.py" $<TARGET_FILE:grpc_bank>)
  set_tests_properties(embed.grpc_example_survives_restarts_and_a_kill PROPERTIES TIMEOUT 600)
endif()
