quorate_test(
  NAME base_tests
  SOURCES codec_test.cpp describer_test.cpp encoding_test.cpp endpoint_test.cpp errors_test.cpp hash_test.cpp
          large_pages_test.cpp result_test.cpp succession_test.cpp text_test.cpp)
