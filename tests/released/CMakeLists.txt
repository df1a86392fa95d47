# Clusters that mix the previous release with this build, and the data of all releases: see README.md.
if(TARGET quorate_ledger)
  quorate_executable(NAME released_ledger SOURCES ledger.cpp LIBRARIES quorate::postgres quorate::service)
  target_include_directories(released_ledger PRIVATE "${PROJECT_SOURCE_DIR}")
endif()

if(NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

# The released command comes from scripts/build-release. The timeout exceeds those in the scripts, which say what they waited for.
file(GLOB scripts CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*_case" "${CMAKE_CURRENT_SOURCE_DIR}/*_test")
foreach(script IN LISTS scripts)
  get_filename_component(name "${script}" NAME)
  string(REGEX REPLACE "_(case|test)$" "" name "${name}")
  quorate_add_test(NAME released.${name} COMMAND bash "${script}" $<TARGET_FILE:quorate_app>)
  set_tests_properties(released.${name} PROPERTIES TIMEOUT 600 LABELS long-released)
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

quorate_data_test(data_of_0.4.0_opens opens_0.4.0_test $<TARGET_FILE:released_ledger>)
quorate_data_test(data_of_0.5.0_opens opens_0.5.0_test $<TARGET_FILE:quorate_saga>)
foreach(release 0.6.0 0.7.0)
  quorate_data_test(data_of_${release}_opens opens_entities_test $<TARGET_FILE:quorate_saga> $<TARGET_FILE:quorate_chat> ${release})
endforeach()
