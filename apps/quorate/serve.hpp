// One node in this process, until it is told to end: what `quorate serve` does.
//
// Two programs have it: `quorate` itself, and one that also speaks etcd's protocol. What that takes
// is nothing for `quorate kv put` to load, so whoever wants it gets a program of its own, and the
// same process.
#pragma once

#include "service/node_service.hpp"

#include <quorate/node.hpp>
#include <quorate/result.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate::app {

/// A warning about a setting, which is logged at the start.
struct setting_note {
  std::string name;
  std::string message;
};

/// The members of `etcd::front_options` that only `quorate etcd` sets.
struct etcd_port_options {
  std::vector<std::string> extra_urls;
  std::vector<std::string> metrics_urls;
  std::string advertise_scheme;
  bool anonymous_access = false;
};

struct serve_options {
  node_options node;
  process_options process;
  etcd_port_options etcd_port{};
  std::vector<setting_note> notes{};

  /// Returns the TLS files of the etcd port; none if it is plaintext.
  tls_options etcd_tls_files() const;
};

/// Starts what speaks etcd's protocol beside a node. It ends with the last who has it.
using etcd_starter = std::function<result<std::shared_ptr<void>>(
  node& self, const serve_options& options, service::node_service& services)>;

/// `argv[0]` is the verb. Returns the exit code. Without `etcd`, and if the options want it, the
/// process becomes the program that has it.
int serve(int argc, const char* const* argv, const etcd_starter& etcd);

/// Runs a node with validated options. Returns the exit code.
int run_node(const std::string& subcommand, const serve_options& options, const etcd_starter& etcd);

/// Prints the error, and returns the exit code.
int report_start_failure(const std::string& subcommand, const error& failure);

/// The name of that program. It lies beside `quorate`, or where the installation keeps programs
/// that nobody calls by hand.
inline constexpr const char* etcd_program = "quorate-serve-etcd";

/// Returns only if it can't: why.
error exec_etcd_program(int argc, const char* const* argv);

} // namespace quorate::app
