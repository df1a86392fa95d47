# The long step `soak` runs soak.py, which starts this program.
if(TARGET quorate_with_service AND TARGET quorate_app)
  quorate_executable(NAME soak_entity_host SOURCES entity_host.cpp LIBRARIES quorate::service)
  target_include_directories(soak_entity_host PRIVATE "${PROJECT_SOURCE_DIR}")
endif()

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND AND TARGET quorate_app AND QUORATE_BUILD_ETCD AND QUORATE_BUILD_ROCKSDB AND NOT QUORATE_SANITIZE)
  foreach(name a_backup_follows_a_killed_backup a_backup_survives_a_paused_pipe a_damaged_snapshot_is_diagnosed
               a_range_that_cannot_fit_is_refused a_revision_beyond_the_event_budget_reaches_all_watchers
               stalled_watchers_are_closed_until_the_event_budget_suffices the_replacement_of_a_damaged_snapshot_is_logged
               the_unused_snapshot_file_may_be_deleted)
    quorate_add_test(NAME limits.${name} FIXED_PORTS
                     COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/limits_test.py" "${PROJECT_BINARY_DIR}" ${name})
    set_tests_properties(limits.${name} PROPERTIES TIMEOUT 400)
  endforeach()
  set_tests_properties(limits.a_backup_survives_a_paused_pipe limits.stalled_watchers_are_closed_until_the_event_budget_suffices
                       PROPERTIES LABELS long)
endif()
