# Unit tests of the authorizer, and end-to-end tests of auth. Tests with etcd clients are in tests/etcd/clients.
quorate_test(NAME authorizer_tests SOURCES authorizer_test.cpp authorizer_model_test.cpp process_owners_test.cpp)
target_compile_definitions(authorizer_tests PRIVATE QUORATE_AUTH_TESTS="tests/auth")

quorate_test(NAME auth_tests SOURCES access_control_test.cpp certificates_test.cpp ../network/files.cpp
                                       ../network/network.cpp ACTORS)
