// Table rows for options that appear in several structs with the same name, rule and help text.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/procedure.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/procedure_names.hpp"
#include "runtime/options/table.hpp"

#include <chrono>
#include <cstdint>
#include <string_view>

namespace quorate::options {

// -- consensus and data: `node_options` and `local_cluster_options` -------------------------------

/// Validates the registered procedures. They aren't in the option table, because they can't be
/// given as text.
inline result<void> check_procedures(const procedure_table& all) {
  if (all.size() > limits::procedures_max)
    return conflict_error("procedures: " + std::to_string(limits::procedures_max) + " at most.");
  for (const auto& [name, function] : all) {
    if (!base::is_procedure_name(name))
      return conflict_error("procedures: each has " + base::procedure_name_rule());
    if (!function)
      return conflict_error("procedures: " + name + " is an empty function.");
  }
  return {};
}

template <class Options>
option_spec<Options> tick_option() {
  using std::chrono::milliseconds;
  return option<&Options::tick>({"tick", "tick", "The time unit of elections."},
                                duration_range_rule(milliseconds{1}, std::chrono::seconds{1}));
}

template <class Options>
option_spec<Options> election_ticks_option() {
  return option<&Options::election_ticks>(
    {"election-ticks", "election_ticks", "The election timeout, in ticks."},
    count_range_rule(3, 1'000));
}

template <class Options>
option_spec<Options> heartbeat_option() {
  using std::chrono::milliseconds;
  return option<&Options::heartbeat>(
    {"heartbeat", "heartbeat", "The heartbeat interval of a node outside of consensus."},
    duration_range_rule(milliseconds{1}, std::chrono::minutes{1}));
}

template <class Options>
option_spec<Options> snapshot_entries_option() {
  return option<&Options::snapshot_entries>(
    {"snapshot-entries", "snapshot_entries",
     "The minimum number of log entries between snapshots."},
    count_range_rule(1, UINT64_MAX));
}

template <class Options>
option_spec<Options> snapshot_log_ratio_option() {
  return option<&Options::snapshot_log_ratio>(
    {"snapshot-log-ratio", "snapshot_log_ratio",
     "A snapshot waits until the log is this many times the snapshot's size."},
    count_range_rule(0, 1'000));
}

template <class Options>
option_spec<Options> disk_reserve_option() {
  return option<&Options::disk_reserve_bytes>(
    {"disk-reserve", "disk_reserve_bytes",
     "Free space to reserve on the data directory's file system; 0B: none."},
    max_size_rule(std::uint64_t{1} << 40));
}

template <class Options>
option_spec<Options> memory_limit_option() {
  return option<&Options::memory_limit_bytes>(
    {"memory-limit", "memory_limit_bytes",
     "The memory limit for the data; 0B: three quarters of the memory available to the process."},
    max_size_rule(limits::memory_limit_bytes_max));
}

// -- requests and connections: also `remote_options` ----------------------------------------------

template <class Options>
option_spec<Options> deadline_option(std::string_view help) {
  using std::chrono::milliseconds;
  return option<&Options::deadline>({"request-timeout", "deadline", help},
                                    duration_range_rule(milliseconds{1}, std::chrono::hours{1}));
}

template <class Options>
option_spec<Options> handshake_timeout_option(std::string_view help) {
  using std::chrono::milliseconds;
  return option<&Options::handshake_timeout>(
    {"handshake-timeout", "handshake_timeout", help},
    duration_range_rule(milliseconds{10}, std::chrono::minutes{1}));
}

template <class Options>
option_spec<Options> link_heartbeat_option() {
  using std::chrono::milliseconds;
  return option<&Options::link_heartbeat>(
    {"link-heartbeat", "link_heartbeat", "The heartbeat interval of an idle connection."},
    duration_range_rule(milliseconds{10}, std::chrono::minutes{1}));
}

template <class Options>
option_spec<Options> link_timeout_option() {
  using std::chrono::milliseconds;
  return option<&Options::link_timeout>(
    {"link-timeout", "link_timeout", "A connection that receives nothing for this long is closed."},
    duration_range_rule(milliseconds{21}, std::chrono::minutes{10},
                        "more than twice link-heartbeat, up to 10 min"));
}

template <class Options>
option_spec<Options> work_lease_option() {
  return option<&Options::work_lease>(
    {"process-ttl", "work_lease",
     "The TTL of the process's lease: how long after a crash other processes take over its "
     "plain shards and jobs."},
    duration_range_rule(std::chrono::seconds{1}, std::chrono::hours{1}));
}

/// Returns the definitions of the TLS options. `certificate_help` is the help text of `tls-cert`.
template <class Options>
std::vector<option_spec<Options>> tls_option_specs(std::string_view certificate_help) {
  return {
    option<&Options::tls, &tls_options::ca_file>(
      {"tls-ca", "tls.ca_file",
       "PEM file with the cluster's CA certificates, which should sign nothing else."},
      path_rule()),
    option<&Options::tls, &tls_options::certificate_file>(
      {"tls-cert", "tls.certificate_file", certificate_help}, path_rule()),
    option<&Options::tls, &tls_options::key_file>(
      {"tls-key", "tls.key_file",
       "PEM file with the certificate's private key, readable only by its owner."},
      path_rule()),
    option<&Options::tls_secret_file>(
      {"tls-secret", "tls_secret_file",
       "File with the cluster's shared secret, for TLS without certificates (docs/security.md)."},
      path_rule()),
  };
}

} // namespace quorate::options
