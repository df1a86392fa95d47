// `quorate serve`: runs one node in this process until it is signalled to stop.
//
// Two executables link this code: `quorate`, and a variant that also serves etcd's protocol. The
// split saves client subcommands such as `quorate kv put` from loading that protocol's libraries;
// `quorate serve --etcd` execs the variant.
#pragma once

#include <quorate/node.hpp>
#include <quorate/result.hpp>
#include <quorate/service/node_service.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate::app {

/// Replaces the general advice for `tls_unusable` if the files belong to the etcd port.
inline constexpr const char* etcd_tls_advice =
  "Check --etcd-ca, --etcd-cert and --etcd-key, which etcd calls trusted-ca-file, cert-file and "
  "key-file.";

/// A warning about a setting, which is logged at the start.
struct setting_warning {
  std::string name;
  std::string message;
};

/// The members of `etcd::server_options` that only `quorate etcd` sets.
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
  std::vector<setting_warning> warnings{};

  /// Returns the TLS files of the etcd port; none if it is plaintext.
  tls_options etcd_tls_files() const;
};

/// Starts a node's etcd-compatible server. The server stops when the last copy of the returned
/// pointer is destroyed.
using etcd_server_starter = std::function<result<std::shared_ptr<void>>(
  node& self, const serve_options& options, service::node_service& services)>;

/// Validates the options and files of the etcd-compatible server. Returns warnings.
using etcd_server_checker = std::function<result<std::vector<setting_warning>>(
  const serve_options& options)>;

/// Parses the command line, runs a node, and returns the exit code. `argv[0]` is the subcommand. If
/// the options enable the etcd port but no `etcd` starter is given, execs the program that includes
/// the etcd server instead.
int serve(int argc, const char* const* argv, const etcd_server_starter& etcd,
          const etcd_server_checker& check_etcd);

/// Runs a node with validated options. Returns the exit code.
int run_node(const std::string& subcommand, const serve_options& options,
             const etcd_server_starter& etcd);

/// Prints the error, and returns the exit code.
int report_start_failure(const std::string& subcommand, const error& failure);

/// The executable that includes the etcd server. It is located next to `quorate`, or in the
/// installation's directory for helper programs.
inline constexpr const char* etcd_program_name = "quorate-serve-etcd";

/// Replaces this process with `etcd_program_name`. Returns only on failure.
error exec_etcd_program(int argc, const char* const* argv);

} // namespace quorate::app
