// Turns successive samples of a node's diagnostics (`node::diagnostics`) into log lines.
#pragma once

#include "service/json.hpp"
#include "service/log_filters.hpp"

#include <quorate/node_diagnostics.hpp>
#include <quorate/service/log.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::service {

/// Thread safety: not thread-safe. The caller passes the time, which must not decrease.
class diagnostics_log {
public:
  using clock = log_backoff::clock;

  struct line {
    log_level level = log_level::info;
    json fields;
  };

  /// `wait_threshold` is how long the node must be blocked, for example waiting for a leader,
  /// before the wait is logged.
  explicit diagnostics_log(clock::duration wait_threshold)
    : wait_reason_log_filter_(wait_threshold) {
    // nop
  }

  /// Returns the lines for the changes since the previous sample.
  std::vector<line> make_lines_for_changes(const node_diagnostics& diagnostics,
                                           clock::time_point now);

private:
  void write(log_level level, json fields);
  void log_member_reachability(const node_diagnostics& diagnostics, clock::time_point now);
  void log_waits_and_slow_requests(const node_diagnostics& diagnostics, clock::time_point now);
  void log_changed_warnings(const node_diagnostics& diagnostics);
  void log_refused_nested_calls(std::uint64_t total, clock::time_point now);
  void log_new_audit_records(const std::vector<audit_record>& records);

  std::vector<line> pending_lines_;
  wait_log_filter wait_reason_log_filter_;
  slow_request_log_filter slow_request_filter_;
  procedure_log_filter procedure_filter_;
  log_backoff refused_calls_backoff_{std::chrono::seconds{10}, std::chrono::minutes{10}};
  // The state that was logged last.
  std::map<node_id, clock::time_point> unreachable_since_;
  std::uint64_t last_audit_record_number_ = 0;
  std::string last_duplicate_cluster_warning_;
  std::size_t logged_peer_count_ = 0; ///< The leading `unsupported_peers` that have a line.
  std::string last_divergence_;
  std::vector<std::string> wrong_clocks_;
  std::uint64_t storage_damage_count_ = 0;
  std::uint64_t bootstrap_node_count_ = 0;
  bool low_file_limit_logged_ = false;
  std::vector<std::string> stuck_shards_;
  std::vector<std::string> stuck_calls_;
  std::uint64_t refused_nested_calls_ = 0;
};

} // namespace quorate::service
