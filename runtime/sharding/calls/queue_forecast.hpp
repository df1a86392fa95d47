// Decides whether a call may enter a queue, and how long it may wait there (ADR 53).
//
// The forecast follows Little's law: a call's latency is the number of unanswered calls times the
// interval between replies. Calls differ in cost, so a forecast alone refuses nothing. An earlier
// call must really have waited for half of the new call's timeout.
//
// The HTTP ports use this class too, which a shared library would hide, so it is all inline.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include <algorithm>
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
  static constexpr std::uint64_t pace_window_ms = 1'000;
  /// Refusals shorten the waits, so only a wait below the peak divided by this ends an overload.
  static constexpr std::uint64_t recovered_wait_divisor = 8;
  /// One impatient caller must not shorten the timeouts of other callers.
  static constexpr std::uint32_t wasted_calls_min = 3;
  static constexpr std::uint64_t observed_timeout_retention_ms = 10'000;

  static std::uint64_t minus_or_zero(std::uint64_t a, std::uint64_t b) {
    return a - std::min(a, b);
  }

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

// -- observations ---------------------------------------------------------------------------------

inline void queue_forecast::on_busy(std::uint64_t now_ms) noexcept {
  *this = {};
  window_start_ms_ = last_progress_ms_ = now_ms;
}

inline void queue_forecast::on_reply(std::uint64_t run_ms, std::uint64_t now_ms) noexcept {
  last_progress_ms_ = now_ms;
  ++window_replies_;
  window_run_ms_ += run_ms;
  const auto window_ms = minus_or_zero(now_ms, window_start_ms_);
  if (window_ms < pace_window_ms)
    return;
  paces_ = {pace{1'000 * window_ms / window_replies_, window_run_ms_ / window_replies_}, paces_[0]};
  window_start_ms_ = now_ms;
  window_replies_ = window_run_ms_ = 0;
}

inline void queue_forecast::on_handled(std::uint64_t wait_ms, std::uint64_t left_after_ms,
                                       std::uint64_t now_ms) noexcept {
  if (wait_ms < peak_wait_ms_ / recovered_wait_divisor)
    peak_wait_ms_ = 0;
  on_waited(wait_ms, now_ms);
  if (left_after_ms == 0 || wait_ms < left_after_ms / 2) {
    wasted_age_ms_max_ = wasted_count_ = 0;
    return;
  }
  wasted_age_ms_max_ = std::max(wasted_age_ms_max_, left_after_ms);
  if (++wasted_count_ < wasted_calls_min)
    return;
  observed_timeout_ms_ = wasted_age_ms_max_;
  observed_timeout_expiry_ms_ = now_ms + observed_timeout_retention_ms;
  wasted_age_ms_max_ = wasted_count_ = 0;
}

inline void queue_forecast::on_waited(std::uint64_t wait_ms, std::uint64_t now_ms) noexcept {
  peak_wait_ms_ = std::max(recent_wait_ms(now_ms), wait_ms);
  peak_expiry_ms_ = now_ms + peak_wait_ms_ + pace_window_ms;
}

// -- decisions ------------------------------------------------------------------------------------

/// A single slow call or a stall distorts only one of the two windows.
inline queue_forecast::pace queue_forecast::usual_pace() const noexcept {
  return {std::min(paces_[0].interval_us, paces_[1].interval_us),
          std::min(paces_[0].run_ms, paces_[1].run_ms)};
}

inline std::uint64_t queue_forecast::recent_wait_ms(std::uint64_t now_ms) const noexcept {
  return now_ms < peak_expiry_ms_ ? peak_wait_ms_ : 0;
}

inline std::uint64_t queue_forecast::effective_timeout_ms(call_allowance allowed,
                                                          std::uint64_t now_ms) const noexcept {
  return now_ms < observed_timeout_expiry_ms_ ? std::min(allowed.timeout_ms, observed_timeout_ms_)
                                              : allowed.timeout_ms;
}

/// Aims at eight tenths of the timeout. A short queue is always allowed, so the handler stays busy.
inline bool queue_forecast::admits(std::size_t ahead, call_allowance allowed,
                                   std::uint64_t now_ms) const noexcept {
  const auto timeout_ms = effective_timeout_ms(allowed, now_ms);
  if (ahead == 0 || recent_wait_ms(now_ms) <= std::min(timeout_ms, allowed.queue_delay_ms_max) / 2)
    return true;
  const auto [interval_us, run_ms] = usual_pace();
  const auto latency_ms = std::max<std::uint64_t>((ahead + 1) * interval_us / 1'000,
                                                  minus_or_zero(now_ms, last_progress_ms_));
  const auto wait_ms_max = std::max(minus_or_zero(timeout_ms - timeout_ms / 5, run_ms),
                                    timeout_ms / 10);
  return minus_or_zero(latency_ms, run_ms) <= std::min(wait_ms_max, allowed.queue_delay_ms_max);
}

/// Aims at nine tenths of the timeout, so that a refusal reaches the caller before its deadline.
inline std::uint64_t queue_forecast::wait_limit_ms(call_allowance allowed,
                                                   std::uint64_t now_ms) const noexcept {
  const auto timeout_ms = effective_timeout_ms(allowed, now_ms);
  const auto limit_ms = minus_or_zero(timeout_ms - timeout_ms / 10, usual_pace().run_ms);
  return std::min(std::max(limit_ms, timeout_ms / 2), allowed.queue_delay_ms_max);
}

} // namespace quorate::calls
