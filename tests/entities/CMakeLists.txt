quorate_test(NAME entity_fields_tests SOURCES fields_test.cpp)
quorate_test(NAME entity_table_tests SOURCES entity_table_test.cpp)
quorate_test(NAME entities_tests SOURCES encoding_test.cpp entities_test.cpp lifecycle_test.cpp process_test.cpp ACTORS)

quorate_add_test(NAME entity_fields.are_no_actors
                 COMMAND "${CMAKE_CXX_COMPILER}" -std=c++17 -fsyntax-only -DQUORATE_WRITE_HANDLE
                         "-I${PROJECT_SOURCE_DIR}/include" "${CMAKE_CURRENT_SOURCE_DIR}/no_handles.cpp")
set_tests_properties(entity_fields.are_no_actors
                     PROPERTIES PASS_REGULAR_EXPRESSION "Send the key of an entity instead")

if(TARGET quorate_cart AND QUORATE_BUILD_ROCKSDB)
  quorate_add_test(NAME example.carts_keep_what_they_confirm_when_processes_restart FIXED_PORTS
                   COMMAND bash "${PROJECT_SOURCE_DIR}/examples/cart/run.sh" $<TARGET_FILE:quorate_cart>)
  set_tests_properties(example.carts_keep_what_they_confirm_when_processes_restart
                       PROPERTIES TIMEOUT 180)
endif()

if(TARGET quorate_event_loop)
  quorate_add_test(NAME example.event_loop_continues_by_asio_and_by_a_coroutine COMMAND quorate_event_loop)
  set_tests_properties(example.event_loop_continues_by_asio_and_by_a_coroutine
                       PROPERTIES TIMEOUT 60 PASS_REGULAR_EXPRESSION "^Asio: revision 2\ncoroutine: revision 3\n$")
endif()

if(TARGET entity_crowd)
  quorate_add_test(NAME entity_crowd.says_what_entities_cost COMMAND entity_crowd --entities 1000 --busy 10)
  set_tests_properties(entity_crowd.says_what_entities_cost
                       PROPERTIES TIMEOUT 60 LABELS long-benchmarks PASS_REGULAR_EXPRESSION "\"asked_a_second\": [1-9]")
endif()
