if(NOT TARGET quorate_service)
  return()
endif()

find_package(Boost REQUIRED COMPONENTS program_options)

if(NOT QUORATE_SANITIZE) # Which have a heap of their own.
  set(growth growth_test.cpp)
endif()

quorate_test(
  NAME service_tests
  SOURCES ${growth} application_options_test.cpp both_readers_test.cpp
          hostile_clients_test.cpp http_server_test.cpp live_test.cpp log_fields_test.cpp log_test.cpp metrics_test.cpp
          monitor_test.cpp node_service_test.cpp readiness_test.cpp render_test.cpp
          sampler_test.cpp situations.cpp log_filters_test.cpp diagnostics_log_test.cpp health_test.cpp
          entity_server_test.cpp event_text_test.cpp field_reader_test.cpp json_apis_test.cpp openapi_test.cpp queue_server_test.cpp
          rolling_upgrade_test.cpp running_service_test.cpp
          ../support/json_schema.cpp ../network/network.cpp ../network/raw_peer.cpp ../support/http_client.cpp
  ACTORS
  LIBRARIES quorate_service Boost::program_options nlohmann_json::nlohmann_json)
# A program of its own, because `quorate::testing` would hide GoogleTest's namespace from the other tests.
quorate_test(NAME operation_tests SOURCES operations_test.cpp ../support/http_client.cpp ../../examples/ledger/backend_test.cpp
             ACTORS LIBRARIES quorate_service OpenSSL::Crypto nlohmann_json::nlohmann_json)
