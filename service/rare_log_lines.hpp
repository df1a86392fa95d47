// Decides which of a node's troubles are worth a line in the log, and when. The node is asked once
// a second, and most of what it waits for is over by then.
#pragma once

#include "service/line_spacing.hpp"

#include <quorate/node_troubles.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

/// Lines about what the node waits for.
///
/// Thread safety: none. The caller passes the time, which mustn't go back.
class wait_log_filter {
public:
  using clock = log_backoff::clock;

  /// A wait that is over before `patience` gets no line.
  explicit wait_log_filter(clock::duration threshold) : threshold_(threshold) {
    // nop
  }

  struct line {
    error reason;                ///< `none` when the wait is over.
    std::chrono::seconds waited; ///< How long so far.
  };

  /// To be called with what the node waits for now; `none` if it doesn't wait. Returns the line to
  /// write, if there is one.
  std::optional<line> update(const error& reason, clock::time_point now);

private:
  const clock::duration threshold_;
  log_backoff backoff_{std::chrono::seconds{5}, std::chrono::minutes{10}};
  std::optional<clock::time_point> since_;
  error logged_;
};

/// Lines about slow requests.
///
/// Thread safety: none.
class slow_request_log_filter {
public:
  using clock = log_backoff::clock;

  struct line {
    slow_request slowest; ///< Since the last line; the node has details of the latest ones only.
    std::uint64_t other_count = 0; ///< How many more were slow.
  };

  /// Returns the line to write, if there is one.
  std::optional<line> update(const node_troubles& diagnostics, clock::time_point now);

private:
  log_backoff backoff_{std::chrono::seconds{10}, std::chrono::minutes{10}};
  std::uint64_t logged_total_ = 0; ///< `node_troubles::slow_total` at the last line.
};

/// Lines about procedures that have been slow since the last ones, which were some time ago.
///
/// Thread safety: none.
class procedure_log_filter {
public:
  using clock = log_backoff::clock;

  std::vector<slow_procedure> update(const node_troubles& diagnostics, clock::time_point now);
  /// The procedures with faulty calls that haven't been logged yet.
  std::vector<faulty_procedure> new_faults(const node_troubles& diagnostics);

private:
  log_backoff backoff_{std::chrono::seconds{10}, std::chrono::minutes{10}};
  std::map<std::string, std::uint64_t> logged_runs_;
  std::map<std::string, std::uint64_t> logged_faults_;
};

/// Lines about the shards that the process holds.
///
/// Thread safety: none.
class shard_log_filter {
public:
  struct line {
    std::string shards; ///< The name of their set.
    std::uint64_t owned = 0;
  };

  /// A line for each set of which the process has more or fewer than before.
  std::vector<line> update(const node_status& status);

private:
  std::map<std::string, std::uint64_t> owned_counts_;
};

/// Where a request spent most of its time: `queue`, `disk` or `quorum`.
const char* slowest_part_of(const slow_request& request);

} // namespace quorate::service
