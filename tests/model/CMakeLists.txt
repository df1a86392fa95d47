# The model is searched, not run: even the tests' small bounds have millions of states.
set(lifecycle_model_sources
    lifecycle_changes.cpp lifecycle_explore.cpp lifecycle_model.cpp lifecycle_parts.cpp)

# Optimized in every build type: at -O0 the searches take minutes.
set_source_files_properties(${lifecycle_model_sources} PROPERTIES COMPILE_OPTIONS -O2)

quorate_test(
  NAME model_tests OWN_FLAGS PLAIN TIMEOUT 300 LABEL ci
  SOURCES lifecycle_model_test.cpp ${lifecycle_model_sources})
target_include_directories(model_tests PRIVATE "${PROJECT_SOURCE_DIR}")

# By hand, for larger bounds: docs/internals/model/README.md has the results.
add_executable(lifecycle_search EXCLUDE_FROM_ALL lifecycle_search.cpp ${lifecycle_model_sources})
quorate_compile_settings(lifecycle_search)
target_include_directories(lifecycle_search PRIVATE "${PROJECT_SOURCE_DIR}")

# What is generated from the transition table, and the answers that docs/membership.md shows.
# `lifecycle_documents` writes it into the source tree; the tests fail where something else stands
# there.
set(lifecycle_document_sources
    question_examples.cpp table_documents.cpp
    "${PROJECT_SOURCE_DIR}/tests/membership/situations.cpp")
add_executable(lifecycle_table EXCLUDE_FROM_ALL lifecycle_table.cpp ${lifecycle_document_sources})
quorate_compile_settings(lifecycle_table)
target_link_libraries(lifecycle_table PRIVATE quorate_runtime_checked)
add_custom_target(
  lifecycle_documents
  COMMAND lifecycle_table --write "${PROJECT_SOURCE_DIR}"
  VERBATIM)
quorate_test(
  NAME lifecycle_table_tests
  SOURCES table_documents_test.cpp ${lifecycle_document_sources})
