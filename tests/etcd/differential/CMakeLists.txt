# Random requests to etcd and to quorate. The long step `differential` runs more seeds.
find_package(Python3 COMPONENTS Interpreter)
if(NOT TARGET quorate_serve_etcd OR NOT QUORATE_BUILD_ROCKSDB OR NOT Python3_FOUND)
  return()
endif()

quorate_add_test(NAME differential.responses_are_those_of_etcd FIXED_PORTS
                 COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/differential.py"
                         $<TARGET_FILE:quorate_app> --seed 1 --seeds 2 --requests 500)
set_tests_properties(differential.responses_are_those_of_etcd PROPERTIES TIMEOUT 900)
