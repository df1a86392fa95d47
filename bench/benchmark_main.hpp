// The `main` that the benchmarks share: options, help, errors and exit codes.
#pragma once

#include <boost/program_options.hpp>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <exception>
#include <functional>
#include <iostream>
#include <sstream>
#include <string>

namespace quorate::bench {

namespace po = boost::program_options;

/// A usage error after which the help is printed.
struct option_out_of_range : po::error {
  using po::error::error;
};

/// Returns an option's value. Throws a usage error unless the value is within the bounds.
template <class T>
T option_within(const po::variables_map& given, const char* name, T lowest, T highest) {
  const auto value = given[name].as<T>();
  if (value >= lowest && value <= highest)
    return value;
  std::ostringstream message;
  message << "--" << name << " must be from " << lowest << " to " << highest;
  throw option_out_of_range{message.str()};
}

/// Returns the value of `--quorate`. Throws a usage error unless that file is executable.
inline std::string command_path(const po::variables_map& given) {
  auto path = given["quorate"].as<std::string>();
  if (::access(path.c_str(), X_OK) != 0)
    throw po::error{"'" + path
                    + "' can't be run; build it, or say with --quorate where the command is"};
  return path;
}

/// Parses the options, to which it adds `--help`, and calls `measure`. Returns the result of
/// `measure`, or 2 after a usage error, or 1 after any other exception.
inline int benchmark_main(int argc, char** argv, po::options_description known,
                          const std::function<int(const po::variables_map&)>& measure) try {
  known.add_options()("help", "this text");
  po::variables_map given;
  po::store(po::parse_command_line(argc, argv, known), given);
  if (given.count("help") != 0) {
    std::cout << known;
    return 0;
  }
  std::signal(SIGPIPE, SIG_IGN);
  return measure(given);
} catch (const std::exception& failure) {
  std::cerr << program_invocation_short_name << ": " << failure.what() << '\n';
  if (dynamic_cast<const option_out_of_range*>(&failure) != nullptr)
    std::cout << known;
  return dynamic_cast<const po::error*>(&failure) != nullptr ? 2 : 1;
}

} // namespace quorate::bench
