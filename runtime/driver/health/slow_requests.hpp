// Which requests of clients took long, and where: in the queue of the node's disk, on that disk, or
// with the others.
//
// It watches a node from beside it. What is in the log is known by its place there; how far the log
// was written, was on the node's disk and was committed is noted with each tick, and looked up for
// those few requests that took long. So a request that didn't costs nothing but its time of
// arrival.
#pragma once

#include "quorate/node_troubles.hpp"
#include "messages/kv.hpp"
#include "runtime/raft/core.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace quorate::driver {

/// A request that waits for its answer.
struct tracked_request {
  std::uint64_t arrived_ms = 0; ///< 0 if it isn't watched.
  log_index entry{};            ///< Where it is in the log, if it is a write; or just before.
  shared_bytes command;         ///< What a write asks for.
  std::string key;              ///< The beginning of what a read asks for.
};

/// Thread safety: none. Complexity: O(1), and O(ticks remembered) for a slow request of which the
/// details are kept.
class slow_requests {
public:
  /// So many are kept, and so many of one tick: they are for people.
  static constexpr std::size_t records_max = 16;
  static constexpr std::size_t records_per_tick_max = 4;
  static constexpr std::size_t key_bytes_max = 64;

  /// With 0, nothing is slow.
  explicit slow_requests(std::uint64_t threshold_ms) : threshold_ms_(threshold_ms) {
    // nop
  }

  bool is_enabled() const noexcept {
    return threshold_ms_ != 0;
  }

  /// The log was handed to the disk up to there.
  void on_submitted(log_index to) noexcept {
    submitted_ = to;
  }
  void tick(const raft::status& now, std::uint64_t now_ms);

  /// What is remembered of a request that arrives; `last` is the end of the log before it.
  tracked_request track(const kv::request& request, log_index last, std::uint64_t now_ms) const;

  void on_reply(const tracked_request& x, errc outcome, std::uint64_t now_ms) {
    if (x.arrived_ms != 0 && now_ms - x.arrived_ms >= threshold_ms_)
      add(x, outcome, true, now_ms);
  }

  /// The one that has waited for longest. It is told once, so that a log shows also what never gets
  /// an answer.
  void check_pending(const tracked_request& oldest, std::uint64_t now_ms);

  std::uint64_t total() const noexcept {
    return total_;
  }
  const std::vector<slow_request>& records() const noexcept {
    return records_;
  }

private:
  /// How far the log was at a tick.
  struct sample {
    std::uint64_t at_ms = 0;
    log_index submitted{};
    log_index durable{};
    log_index commit{};
  };

  void add(const tracked_request& request, errc outcome, bool answered, std::uint64_t now_ms);
  void add_stages(slow_request& record, const tracked_request& request, std::uint64_t now_ms) const;
  std::uint64_t reached_ms(log_index sample::*part, log_index entry, std::uint64_t now_ms) const;

  const std::uint64_t threshold_ms_;
  log_index submitted_{};
  std::vector<sample> samples_; ///< Of the newest ticks, in turn; none without a log.
  std::size_t ticks_ = 0;
  std::size_t records_this_tick_ = 0;
  std::uint64_t pending_reported_ms_ = 0; ///< Of the newest that was told while it waited.
  std::uint64_t total_ = 0;
  std::vector<slow_request> records_;
};

} // namespace quorate::driver
