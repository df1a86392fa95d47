# The command line is Boost's, and so is that part of the public headers.
find_package(Boost REQUIRED COMPONENTS program_options)

quorate_test(
  NAME options_tests
  SOURCES cases.cpp command_line_test.cpp document.cpp document_test.cpp file_test.cpp bootstrap_test.cpp list_test.cpp
          policy_settings_test.cpp policy_test.cpp validate_test.cpp values_test.cpp
  LIBRARIES Boost::program_options)
