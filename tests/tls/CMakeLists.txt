quorate_test(
  NAME tls_tests
  SOURCES authority_test.cpp certificate_test.cpp changed_bytes_test.cpp connected.cpp credentials_test.cpp foreign.cpp
          identity_test.cpp session_attacks_test.cpp session_test.cpp shared_secret_test.cpp)
