// Decides whether a call may enter a queue, and how long it may wait there (ADR 53).
//
// The forecast follows Little's law: a call's latency is the number of unanswered calls times the
// interval between replies. Calls differ in cost, so a forecast alone refuses nothing. An earlier
// call must really have waited for half of the new call's timeout.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace quorate::calls {

/// The time that a call has, counted from its arrival.
struct call_allowance {
  std::uint64_t timeout_ms = 0;
  std::uint64_t queue_delay_ms_max = UINT64_MAX;
};

class queue_forecast {
public:
  /// Must be called when a call arrives while no call is unanswered.
  void on_busy(std::uint64_t now_ms) noexcept;
  /// `run_ms` is the time from the start of the call's handler to its reply.
  void on_reply(std::uint64_t run_ms, std::uint64_t now_ms) noexcept;
  /// Records the wait of a handled call. `left_after_ms` is the call's age when its caller left, or
  /// zero.
  void on_handled(std::uint64_t wait_ms, std::uint64_t left_after_ms,
                  std::uint64_t now_ms) noexcept;
  void on_waited(std::uint64_t wait_ms, std::uint64_t now_ms) noexcept;

  /// `ahead` is the number of unanswered calls.
  bool admits(std::size_t ahead, call_allowance allowed, std::uint64_t now_ms) const noexcept;
  /// Returns the wait after which a call must not start, because its reply would come too late.
  std::uint64_t wait_limit_ms(call_allowance allowed, std::uint64_t now_ms) const noexcept;

private:
  /// The averages of one window of replies.
  struct pace {
    std::uint64_t interval_us = 0;
    std::uint64_t run_ms = 0;
  };

  pace usual_pace() const noexcept;
  std::uint64_t recent_wait_ms(std::uint64_t now_ms) const noexcept;
  std::uint64_t effective_timeout_ms(call_allowance allowed, std::uint64_t now_ms) const noexcept;

  std::array<pace, 2> paces_{}; ///< The newer window first.
  std::uint64_t window_start_ms_ = 0;
  std::uint64_t window_replies_ = 0;
  std::uint64_t window_run_ms_ = 0;
  std::uint64_t last_progress_ms_ = 0;

  std::uint64_t peak_wait_ms_ = 0;
  std::uint64_t peak_expiry_ms_ = 0;

  /// The consecutive calls that waited, and were then handled for a caller that had left.
  std::uint32_t wasted_count_ = 0;
  std::uint64_t wasted_age_ms_max_ = 0;
  /// The timeout that those callers really have, although their calls declare a longer timeout.
  std::uint64_t observed_timeout_ms_ = 0;
  std::uint64_t observed_timeout_expiry_ms_ = 0;
};

} // namespace quorate::calls
