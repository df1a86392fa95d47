// Decides which of a node's diagnostics to log, and when. The diagnostics are sampled once per
// second, so most brief waits are never seen.
#pragma once

#include "service/log_backoff.hpp"

#include <quorate/node_diagnostics.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

/// Decides when to log that the node is blocked, and why.
///
/// Thread safety: not thread-safe. The caller passes the time, which mustn't go back.
class wait_log_filter {
public:
  using clock = log_backoff::clock;

  /// Waits shorter than `threshold` aren't logged.
  explicit wait_log_filter(clock::duration threshold) : logged_wait_duration_min_(threshold) {
    // nop
  }

  struct line {
    error reason;                       ///< `none` when the wait is over.
    std::chrono::seconds wait_duration; ///< The duration of the wait so far.
  };

  /// Takes the node's current wait reason (`none` if it isn't waiting), and returns a line if one
  /// is due.
  std::optional<line> next_line_to_log(const error& reason, clock::time_point now);

private:
  const clock::duration logged_wait_duration_min_;
  log_backoff backoff_{std::chrono::seconds{5}, std::chrono::minutes{10}};
  std::optional<clock::time_point> waiting_since_;
  error last_logged_reason_;
};

/// Decides when to log slow requests.
///
/// Thread safety: not thread-safe.
class slow_request_log_filter {
public:
  using clock = log_backoff::clock;

  struct line {
    slow_request slowest; ///< The slowest of the recent requests since the previous line.
    /// The number of slow requests since the previous log line, not counting `slowest`.
    std::uint64_t other_slow_request_count = 0;
  };

  /// Returns the line to write, if there is one.
  std::optional<line> next_line_to_log(const node_diagnostics& diagnostics, clock::time_point now);

private:
  log_backoff backoff_{std::chrono::seconds{10}, std::chrono::minutes{10}};
  /// The node's total count of slow requests when the last line was logged.
  std::uint64_t logged_slow_request_count_ = 0;
};

/// Decides when to log slow or faulty procedures.
///
/// Thread safety: not thread-safe.
class procedure_log_filter {
public:
  using clock = log_backoff::clock;

  std::vector<slow_procedure> slow_procedures_to_log(const node_diagnostics& diagnostics,
                                                     clock::time_point now);
  /// Returns the procedures that have crashed or blocked a node since the previous call.
  std::vector<faulty_procedure> faulty_procedures_to_log(const node_diagnostics& diagnostics);

private:
  log_backoff backoff_{std::chrono::seconds{10}, std::chrono::minutes{10}};
  std::map<std::string, std::uint64_t> logged_slow_run_counts_;
  std::map<std::string, std::uint64_t> logged_fault_counts_;
};

/// Decides when to log the number of shards that the process owns.
///
/// Thread safety: not thread-safe.
class shard_log_filter {
public:
  struct line {
    std::string shard_set_name; ///< The name of the shard set.
    std::uint64_t owned_shard_count = 0;
  };

  /// Returns a line for each set whose number of owned shards has changed.
  std::vector<line> next_lines_to_log(const node_status& status);

private:
  std::map<std::string, std::uint64_t> owned_shard_count_by_set_;
};

/// Where a request spent most of its time: `queue`, `disk` or `quorum`.
const char* slowest_phase_of(const slow_request& request);

} // namespace quorate::service
