// The verbs that run something in this process, rather than ask a cluster. Each has a command line
// of its own: `argv[0]` is the verb itself, and the exit code is returned.
#pragma once

#include "apps/quorate/command/exit_codes.hpp"

#include <iostream>
#include <string>

namespace quorate::app {

/// Makes a cluster's authority and the certificates for its connections, and shows what is in one.
int cert_command(int argc, const char* const* argv);

/// A whole life of a cluster, and a verdict on it.
int demo_command(int argc, const char* const* argv);

/// What is left of a cluster that has lost its majority goes on as another one.
int recover_command(int argc, const char* const* argv);

/// One node, until it is told to end: `serve`, `dev` and `etcd`.
int serve_command(int argc, const char* const* argv);

/// Says what is wrong with the words after `quorate VERB`. Returns the exit code.
inline int report_usage_error(const std::string& subcommand, const std::string& message) {
  std::cerr << "quorate " << subcommand << ": " << message << "\nTry 'quorate " << subcommand
            << " --help'.\n";
  return exit_usage;
}

} // namespace quorate::app
