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

# These cases need data or a leader of 0.3.0 specifically.
foreach(name IN ITEMS oversized_entry_is_replicated old_leader_admits_no_worker workers_of_both_builds_share_a_queue)
  quorate_add_test(NAME released.${name}
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/${name}_test" $<TARGET_FILE:quorate_app> 0.3.0)
  set_tests_properties(released.${name} PROPERTIES TIMEOUT 180)
endforeach()

if(NOT TARGET quorate_saga)
  return()
endif()

# The other arguments are the examples that host the entities in the release's data.
function(quorate_data_test release)
  list(TRANSFORM ARGN REPLACE ".+" "$<TARGET_FILE:quorate_\\0>" OUTPUT_VARIABLE examples)
  quorate_add_test(NAME released.data_of_${release}_opens FIXED_PORTS
                   COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/data/opens_${release}_test" $<TARGET_FILE:quorate_app> ${examples})
  set_tests_properties(released.data_of_${release}_opens PROPERTIES TIMEOUT 600)
endfunction()
quorate_data_test(0.4.0 ledger)
quorate_data_test(0.5.0 saga)
quorate_data_test(0.6.0 saga chat)
