# Clusters that mix a released build with this one, one script per case: see README.md.
if(NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB OR NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  return()
endif()

file(GLOB cases CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*_case")
foreach(case IN LISTS cases)
  get_filename_component(name "${case}" NAME)
  string(REGEX REPLACE "_case$" "" name "${name}")
  foreach(release 0.1.0 0.2.0 0.3.0 0.4.0 0.5.0 0.6.0)
    quorate_add_test(NAME released.${name}_${release} COMMAND bash "${case}" $<TARGET_FILE:quorate_app> ${release})
    set_tests_properties(released.${name}_${release} PROPERTIES TIMEOUT 180)
  endforeach()
  # The commands of these releases come from scripts/build-release.
  set_tests_properties(released.${name}_0.4.0 released.${name}_0.5.0 released.${name}_0.6.0 PROPERTIES LABELS long-released)
endforeach()

# These cases need a leader or workers of 0.3.0 specifically.
foreach(name IN ITEMS old_leader_admits_no_worker workers_of_both_builds_share_a_queue)
  quorate_add_test(NAME released.${name}
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/${name}_test" $<TARGET_FILE:quorate_app> 0.3.0)
  set_tests_properties(released.${name} PROPERTIES TIMEOUT 180)
endforeach()

# The script's arguments are the command and the other arguments.
function(quorate_data_test name script)
  quorate_add_test(NAME released.${name} FIXED_PORTS
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/data/${script}" $<TARGET_FILE:quorate_app> ${ARGN})
  set_tests_properties(released.${name} PROPERTIES TIMEOUT 600)
endfunction()
quorate_data_test(data_of_0.1.0_opens opens_0.1.0_test)
quorate_data_test(data_of_0.2.0_opens opens_store_test 0.2.0)
quorate_data_test(data_of_0.3.0_opens opens_store_test 0.3.0)
quorate_data_test(oversized_entry_is_replicated opens_oversized_test)
quorate_data_test(old_data_opens_without_a_dead_member dead_member_test)

if(NOT TARGET quorate_saga)
  return()
endif()

quorate_data_test(data_of_0.4.0_opens opens_0.4.0_test $<TARGET_FILE:quorate_ledger>)
quorate_data_test(data_of_0.5.0_opens opens_0.5.0_test $<TARGET_FILE:quorate_saga>)
foreach(release 0.6.0 0.7.0)
  quorate_data_test(data_of_${release}_opens opens_entities_test $<TARGET_FILE:quorate_saga> $<TARGET_FILE:quorate_chat> ${release})
endforeach()
