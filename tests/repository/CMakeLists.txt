# Rules about the tree itself. Links nothing of ours, so it runs even when nothing else compiles.
quorate_test(
  NAME repository_tests PLAIN
  SOURCES catalogue.cpp catalogue_test.cpp documents.cpp documents_test.cpp
          driver_size_test.cpp exports.cpp
          exports_test.cpp installed_test.cpp names.cpp rules.cpp rules_test.cpp tree_test.cpp)
target_include_directories(repository_tests PRIVATE "${PROJECT_SOURCE_DIR}")
target_compile_definitions(repository_tests PRIVATE QUORATE_CMAKE="${CMAKE_COMMAND}")

if(QUORATE_SANITIZE) # The remaining tests run no code of the project.
  return()
endif()

quorate_add_test(NAME repository.lint_fails_on_findings COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/lint_test")
quorate_add_test(NAME repository.tests_have_their_own_ports COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/isolation_test")
quorate_add_test(NAME repository.release_check_resumes COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/release_check_test")
set_tests_properties(repository.lint_fails_on_findings repository.tests_have_their_own_ports repository.release_check_resumes
                     PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77)
quorate_add_test(NAME repository.pin_has_the_headers_of_the_manual COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/pin_test")
set_tests_properties(repository.pin_has_the_headers_of_the_manual PROPERTIES TIMEOUT 120 SKIP_RETURN_CODE 77 LABELS quick)

# Never built: gives scripts/check compile commands for the sources that only other projects or presets compile.
if(QUORATE_BUILD_ACTORS)
  set(sources examples/embedding/named_options.cpp
              examples/simulation/counter_test.cpp tests/entities/no_handles.cpp tests/simulation/held_out_bugs.cpp
              tests/simulation/targets/main.cpp tests/simulation/targets/tools.cpp)
  get_target_property(kind_of_caf CAF::core TYPE)
  if(NOT kind_of_caf STREQUAL "UNKNOWN_LIBRARY") # CAF 1.x
    list(APPEND sources examples/embedding/caf_main.cpp)
  endif()
  list(TRANSFORM sources PREPEND "${PROJECT_SOURCE_DIR}/")
  add_library(lint_only OBJECT EXCLUDE_FROM_ALL ${sources})
  set_target_properties(lint_only PROPERTIES UNITY_BUILD OFF CXX_STANDARD 23)
  target_include_directories(lint_only PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(lint_only PRIVATE quorate::caf GTest::gtest)
endif()
