if(NOT TARGET quorate_web)
  return()
endif()

quorate_test(
  NAME web_tests
  SOURCES http1_test.cpp http2_test.cpp connection_slots_test.cpp misbehaving_clients_test.cpp port_memory_test.cpp secure_test.cpp server_test.cpp
          served.cpp ../support/http_client.cpp ../network/files.cpp
  ACTORS
  LIBRARIES quorate_web)
target_include_directories(web_tests SYSTEM PRIVATE ${quorate_boost_includes})
