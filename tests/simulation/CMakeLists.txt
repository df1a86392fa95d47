if(NOT TARGET quorate_simulation OR QUORATE_SANITIZE)
  return()
endif()

# Runs a suite with many seeds in the long run. Without the thread cache, malloc poisons all freed memory.
function(quorate_many_seeds program suite seeds)
  quorate_add_test(NAME simulation.${suite}_with_${seeds}_seeds COMMAND ${program} --gtest_filter=${suite}.*)
  set_tests_properties(
    simulation.${suite}_with_${seeds}_seeds
    PROPERTIES LABELS long TIMEOUT 7200
               ENVIRONMENT
               "QUORATE_SIMULATION_SEEDS=1-${seeds};QUORATE_SIMULATION_JOBS=all;GLIBC_TUNABLES=glibc.malloc.tcache_count=0")
endfunction()

quorate_test(NAME simulation_tests PLAIN TIMEOUT 600 LIBRARIES quorate::simulation Boost::headers OpenSSL::Crypto
             SOURCES failures_test.cpp faults_test.cpp isolation_test.cpp libc_test.cpp runner_test.cpp signals_test.cpp
                     user_bugs.cpp)
quorate_test(NAME simulated_cluster_tests PLAIN TIMEOUT 600 LABEL ci LIBRARIES quorate::simulation
             SOURCES failover_test.cpp jobs_test.cpp reports_test.cpp shutdown_test.cpp stack_test.cpp)
target_sources(simulated_cluster_tests PRIVATE faulty_handlers_test.cpp wrong_clock_test.cpp)
target_sources(simulated_cluster_tests PRIVATE leader_tasks_test.cpp membership_test.cpp schedules_test.cpp tls_test.cpp)
quorate_test(NAME durable_differential_tests PLAIN TIMEOUT 600 LABEL ci LIBRARIES quorate::simulation
             SOURCES differential_test.cpp handler_programs.cpp)
quorate_many_seeds(durable_differential_tests durable_differential 300)
foreach(program simulation_tests simulated_cluster_tests durable_differential_tests)
  target_include_directories(${program} PRIVATE "${PROJECT_SOURCE_DIR}")
endforeach()
foreach(suite failover features jobs reports shutdown stack)
  quorate_many_seeds(simulated_cluster_tests ${suite} 50)
endforeach()

if(NOT TARGET quorate_feeds OR NOT TARGET quorate_shop)
  return()
endif()

# Compiles an example's main file into the test program, with `main` renamed to NAME_main.
function(quorate_simulate_example name source)
  set(path "${PROJECT_SOURCE_DIR}/examples/${source}")
  set_source_files_properties("${path}" PROPERTIES COMPILE_DEFINITIONS main=${name}_main)
  target_sources(simulated_cluster_tests PRIVATE "${path}")
  get_target_property(libraries quorate_${name} LINK_LIBRARIES)
  target_link_libraries(simulated_cluster_tests PRIVATE ${libraries})
endfunction()

target_sources(simulated_cluster_tests PRIVATE embedded_test.cpp examples_test.cpp)
quorate_many_seeds(simulated_cluster_tests embedded 50)
quorate_simulate_example(feeds feeds/main.cpp)
quorate_simulate_example(scheduler scheduler/main.cpp)
quorate_simulate_example(shop shop.cpp)
if(TARGET quorate_cart)
  quorate_simulate_example(cart cart/main.cpp)
  target_compile_definitions(simulated_cluster_tests PRIVATE QUORATE_HAS_CART)
  target_sources(simulated_cluster_tests PRIVATE passivation_test.cpp) # Needs CAF, which the cart links.
  quorate_add_test(NAME simulation.many_entities COMMAND simulated_cluster_tests --gtest_filter=passivation.DISABLED_*
                                                         --gtest_also_run_disabled_tests)
  set_tests_properties(simulation.many_entities PROPERTIES LABELS long TIMEOUT 1200)
endif()
if(TARGET quorate_ledger)
  quorate_simulate_example(ledger ../tests/released/ledger.cpp)
  target_compile_definitions(simulated_cluster_tests PRIVATE QUORATE_HAS_LEDGER)
  quorate_add_test(NAME simulation.whole_hour COMMAND simulated_cluster_tests --gtest_filter=whole_hour.*
                                                      --gtest_also_run_disabled_tests)
  set_tests_properties(simulation.whole_hour PROPERTIES LABELS long TIMEOUT 3600)
endif()
if(TARGET quorate_saga)
  quorate_simulate_example(saga saga/main.cpp)
  target_sources(simulated_cluster_tests PRIVATE availability_test.cpp chat_test.cpp lasting_faults_test.cpp loaded_service.cpp
                                                 overloaded_service.cpp patterns_test.cpp saga_test.cpp
                                                 ../../examples/simulation/wallet_test.cpp
                                                 ../../examples/ledger/backend_simulation_test.cpp)
  target_link_libraries(simulated_cluster_tests PRIVATE OpenSSL::Crypto)
  quorate_many_seeds(simulated_cluster_tests backend 50)
  quorate_many_seeds(simulated_cluster_tests any_lasting_fault 200)
  quorate_many_seeds(simulated_cluster_tests any_event 200)
  quorate_many_seeds(simulated_cluster_tests chat 100)
  quorate_many_seeds(simulated_cluster_tests patterns 30)
endif()
quorate_many_seeds(simulated_cluster_tests examples 100)
quorate_many_seeds(simulated_cluster_tests saga 500)
