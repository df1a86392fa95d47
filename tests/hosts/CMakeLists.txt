# One node in each process, each process on a host of its own, under load and faults.
if(NOT QUORATE_BUILD_ACTORS OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

# With the deep checks of the tests.
add_executable(host_child host_child.cpp)
quorate_compile_settings(host_child)
target_link_libraries(host_child PRIVATE quorate_checked)

add_executable(load_child load_child.cpp ../processes/kill_client.cpp)
quorate_compile_settings(load_child)
target_link_libraries(load_child PRIVATE quorate_checked)

quorate_test(
  NAME hosts_tests
  SOURCES cluster_of_hosts.cpp faults_test.cpp ground.cpp ../network/files.cpp
          ../processes/lives.cpp ../support/child_process.cpp
  ACTORS SERIAL
  LABEL slow
  LIBRARIES quorate_history_parts
  TIMEOUT 600)
quorate_test_starts(hosts_tests host_child QUORATE_HOST_CHILD)
quorate_test_starts(hosts_tests load_child QUORATE_LOAD_CHILD)
