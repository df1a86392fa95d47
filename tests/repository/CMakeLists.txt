# Rules about the tree itself. Links nothing of ours, so it runs even when nothing else compiles.
quorate_test(
  NAME repository_tests PLAIN
  SOURCES catalogue.cpp catalogue_test.cpp documents.cpp documents_test.cpp
          driver_size_test.cpp exports.cpp
          exports_test.cpp installed_test.cpp names.cpp rules.cpp rules_test.cpp tree_test.cpp)
target_include_directories(repository_tests PRIVATE "${PROJECT_SOURCE_DIR}")
target_compile_definitions(repository_tests PRIVATE QUORATE_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
                                                    QUORATE_CMAKE="${CMAKE_COMMAND}")
