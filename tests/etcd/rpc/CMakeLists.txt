if(NOT TARGET quorate_etcd)
  return()
endif()

quorate_test(
  NAME etcd_rpc_tests
  SOURCES alarms_test.cpp kv_test.cpp leader_gate_test.cpp lease_test.cpp locks_test.cpp members_test.cpp nodes_test.cpp
          roster_test.cpp snapshot_test.cpp translation_test.cpp watch_multiplexer_test.cpp watch_test.cpp
          ../../network/network.cpp
  ACTORS
  LIBRARIES quorate_etcd)
