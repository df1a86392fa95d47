// Subcommands that run locally instead of sending requests to a cluster. Each function gets the
// subcommand's name in `argv[0]`, parses the other arguments, and returns the exit code.
#pragma once

#include "apps/quorate/command/exit_codes.hpp"

#include <iostream>
#include <string>

namespace quorate::app {

/// Creates a cluster's CA and TLS certificates, or prints a certificate's details.
int cert_command(int argc, const char* const* argv);

/// Runs a cluster through a scripted scenario, and checks the results.
int demo_command(int argc, const char* const* argv);

/// Forces a new cluster from a surviving node after a permanent loss of quorum.
int recover_command(int argc, const char* const* argv);

/// Runs one node until it is signalled to stop. Implements `serve`, `dev` and `etcd`.
int serve_command(int argc, const char* const* argv);

/// Prints a usage error for a subcommand, and returns the exit code.
inline int report_usage_error(const std::string& subcommand, const std::string& message) {
  std::cerr << "quorate " << subcommand << ": " << message << "\nTry 'quorate " << subcommand
            << " --help'.\n";
  return exit_usage;
}

} // namespace quorate::app
