# Programs as embedders write them. Each test is one of them, in a process of its own.
if(NOT QUORATE_BUILD_ACTORS OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

add_executable(embedder main.cpp callbacks.cpp shutdown.cpp memory.cpp objects.cpp process.cpp callback_contract.cpp start.cpp)
quorate_compile_settings(embedder)
target_link_libraries(embedder PRIVATE quorate_checked)

set(programs
    callbacks_make_clients_at_once
    callbacks_wait_on_election
    callbacks_wait_in_a_subscription
    callbacks_are_refused_to_wait_in_an_answer
    callbacks_throw_everywhere
    callbacks_destroy_the_node
    callbacks_make_storage_with_the_cluster
    callbacks_come_once_and_never_within_the_call
    callbacks_come_behind_the_call_with_what_is_there
    callbacks_come_once_when_all_ends
    callbacks_come_while_the_node_ends
    callbacks_end_with_their_object
    callbacks_destroy_their_own_object
    callbacks_destroy_each_others_objects
    callbacks_end_their_threads
    callbacks_hold_the_last_reference
    clients_are_refused_behind_stop
    services_take_their_signals
    services_go_elsewhere
    nodes_say_why_they_are_halted
    nodes_are_named_to_be_provisioned
    nodes_found_one_cluster_together
    nodes_say_that_there_is_another_cluster
    nodes_tell_whom_a_transition_moves
    nodes_tell_what_happens_to_them)
if(NOT QUORATE_SANITIZE) # Which have ends of their own for a process, and take its memory.
  list(
    APPEND
    programs
    nodes_keep_nothing_of_connections
    nodes_keep_nothing_of_leases
    nodes_keep_nothing_of_users
    processes_exit_with_their_own_code
    processes_exit_from_a_callback
    nodes_leave_nothing_to_a_child
    nodes_let_a_child_exit
    processes_exit_with_static_objects
    services_hear_that_there_are_no_files
    services_hear_that_there_are_no_threads)
endif()
foreach(program IN LISTS programs)
  add_test(NAME embed.${program} COMMAND embedder ${program})
  set_tests_properties(embed.${program} PROPERTIES TIMEOUT 120)
endforeach()
quorate_quick_tests(embed.nodes_found_one_cluster_together NEEDS embedder)
