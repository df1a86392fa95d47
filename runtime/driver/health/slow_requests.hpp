// Finds slow client requests, and attributes their time to the disk queue, the disk or the quorum.
//
// On each tick, the tracker samples the log indexes that were submitted, durable and committed.
// Only a slow request is looked up in these samples, by its log index, so a fast request costs
// little more than a timestamp.
#pragma once

#include "quorate/node_diagnostics.hpp"
#include "messages/kv.hpp"
#include "messages/store.hpp"
#include "runtime/raft/core.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace quorate::driver {

/// A request that waits for its reply.
struct tracked_request {
  std::uint64_t arrived_ms = 0; ///< Arrival time; 0 if the request isn't tracked.
  /// For a write, a close lower bound of the log index that the write gets.
  log_index estimated_log_index{};
  shared_bytes command;            ///< The command of a write.
  std::string key;                 ///< The truncated key of a read, or the name of a procedure.
  const char* operation = nullptr; ///< Null if `command` has the operation.
};

/// Thread safety: not thread-safe. Complexity: O(1), and O(samples) for a slow request whose
/// details are retained.
class slow_requests {
public:
  /// Limits on retained records, in total and per tick. They are small because operators read the
  /// records.
  static constexpr std::size_t records_max = 16;
  static constexpr std::size_t records_per_tick_max = 4;
  static constexpr std::size_t key_bytes_max = 64;

  /// A threshold of 0 disables tracking.
  explicit slow_requests(std::uint64_t threshold_ms) : threshold_ms_(threshold_ms) {
    // nop
  }

  bool is_enabled() const noexcept {
    return threshold_ms_ != 0;
  }

  /// Records that the log was submitted to the disk up to this index.
  void on_log_submitted_to_disk(log_index to) noexcept {
    submitted_index_ = to;
  }
  void tick(const raft::status& now, std::uint64_t now_ms);

  /// Returns the tracking record for a new request. `last` is the last log index before the
  /// request.
  tracked_request track(const kv::request& request, log_index last, std::uint64_t now_ms) const;
  /// Tracks only ranges, transactions, other changes and procedures, so no long poll.
  tracked_request track(const kv::store_request& request, log_index last,
                        std::uint64_t now_ms) const;

  void on_reply(const tracked_request& x, errc outcome, std::uint64_t now_ms) {
    if (x.arrived_ms != 0 && now_ms - x.arrived_ms >= threshold_ms_)
      record_slow_request(x, outcome, true, now_ms);
  }

  /// Reports the oldest pending request, once, if it has exceeded the threshold. This ensures that
  /// requests that never complete are logged too.
  void check_oldest_pending(const tracked_request& oldest, std::uint64_t now_ms);

  std::uint64_t total_count() const noexcept {
    return total_count_;
  }
  const std::vector<slow_request>& records() const noexcept {
    return records_;
  }

private:
  /// The log's progress at one tick.
  struct log_progress_sample {
    std::uint64_t at_ms = 0;
    log_index submitted{};
    log_index durable{};
    log_index commit{};
  };

  void record_slow_request(const tracked_request& request, errc outcome, bool answered,
                           std::uint64_t now_ms);
  void add_latency_breakdown(slow_request& record, const tracked_request& request,
                             std::uint64_t now_ms) const;
  std::uint64_t time_when_index_reached_ms(log_index log_progress_sample::*part, log_index entry,
                                           std::uint64_t now_ms) const;

  const std::uint64_t threshold_ms_;
  log_index submitted_index_{};
  std::vector<log_progress_sample> samples_; ///< Ring buffer of recent ticks; empty without a log.
  std::size_t tick_count_ = 0;
  std::size_t records_this_tick_ = 0;
  std::uint64_t last_pending_report_ms_ = 0; ///< When a pending request was last reported.
  std::uint64_t total_count_ = 0;
  std::vector<slow_request> records_;
};

} // namespace quorate::driver
