quorate_test(NAME queue_tests SOURCES dispatcher_test.cpp job_claimer_test.cpp job_replies_test.cpp job_outcomes_test.cpp
                                      queue_worker_test.cpp schedule_firing_test.cpp schedule_rule_test.cpp)
quorate_test(NAME queue_api_tests SOURCES queue_api_test.cpp queue_batches_test.cpp ACTORS)

# The remaining tests pause, kill and restart real processes.
if(NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

find_package(Boost REQUIRED COMPONENTS program_options)
quorate_executable(NAME queue_load SOURCES queue_load.cpp queue_witness.cpp LIBRARIES Boost::program_options)
target_include_directories(queue_load PRIVATE "${PROJECT_SOURCE_DIR}")
function(quorate_queue_test name script)
  quorate_add_test(NAME queue.${name} COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/${script}" $<TARGET_FILE:quorate_app>
                                              $<TARGET_FILE:queue_load> ${ARGN})
  set_tests_properties(queue.${name} PROPERTIES TIMEOUT 180)
endfunction()

quorate_queue_test(is_worked_off_although_memory_is_full queue_memory_test)
quorate_queue_test(does_each_job_once_whatever_befalls_its_processes queue_chaos 20)
quorate_queue_test(does_each_job_once_for_five_minutes queue_chaos 300)
set_tests_properties(queue.does_each_job_once_for_five_minutes PROPERTIES TIMEOUT 600 LABELS long)
