# As users write and call them. What a leader does with calls is in tests/driver and tests/sim.
quorate_test(NAME procedure_tests SOURCES procedures_test.cpp ACTORS)

if(TARGET quorate_app AND TARGET quorate_bank AND QUORATE_BUILD_ROCKSDB AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_test(NAME procedures.come_with_an_upgrade_and_outlive_leaders
           COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/upgrade_test" $<TARGET_FILE:quorate_app> 0.2.0
                   $<TARGET_FILE:quorate_bank>)
  set_tests_properties(procedures.come_with_an_upgrade_and_outlive_leaders PROPERTIES TIMEOUT 180)
endif()
