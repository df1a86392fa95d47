# The page at `/` in a real browser, with a real cluster behind it.
if(NOT TARGET quorate_app OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

foreach(name IN ITEMS says_within_a_second_who_died comes_back_after_any_answer all_views_report_outages
                       all_views_report_the_application)
  quorate_add_test(NAME page.${name} COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/${name}_case" $<TARGET_FILE:quorate_app>)
  set_tests_properties(page.${name} PROPERTIES TIMEOUT 300)
endforeach()
if(TARGET quorate_saga)
  foreach(name IN ITEMS finds_and_fixes_data is_easy_to_use tells_the_truth)
    quorate_add_test(NAME page.${name} COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/${name}_case" $<TARGET_FILE:quorate_app>
                                               $<TARGET_FILE:quorate_saga>)
    set_tests_properties(page.${name} PROPERTIES TIMEOUT 600)
  endforeach()
endif()
