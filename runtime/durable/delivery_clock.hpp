// The time by which reminders and retries become due. Its wall clock is the cluster's time
// (`corrected_clock`), which still steps with a single node's clock or with a majority's clocks.
//
// A step forward is followed only after it has lasted for a while, because a reminder that has
// fired can't be taken back. After a step back, a due time that was computed before the step lies
// too far ahead; the delivery then waits for its delay on the steady clock.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/backoff.hpp"
#include "runtime/base/wall_clocks.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/records.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace quorate::durable {

class delivery_clock {
public:
  /// Smaller changes of the wall clock, and smaller differences between hosts, are no steps.
  static constexpr std::uint64_t step_ms_min = base::clock_tolerance_ms;
  static constexpr std::uint64_t forward_step_hold_ms = 30'000;

  enum class step : std::uint8_t { none, forward, back };

  explicit delivery_clock(base::backoff retry_backoff) noexcept : retry_backoff_(retry_backoff) {
    // nop
  }

  /// Returns a step when it is first seen.
  step set(instant measured);
  const instant& now() const noexcept {
    return now_;
  }
  /// Declares that the stored due times may come from another host's clock.
  void on_shard_acquired() noexcept {
    trusted_since_ms_ = now_.steady_ms;
  }

  /// Returns the wall time at which to attempt a reminder or message.
  std::uint64_t due_ms(const delivery& next) const;
  /// Returns the delay with which it was set or postponed; nothing for a reminder of release 0.4.0.
  std::optional<std::uint64_t> delay_of(const delivery& next) const;
  /// Returns the earliest `due_ms`, or `never`. Reads no further than the first due reminder.
  template <class Reminders>
  std::uint64_t due_ms(const Reminders& earliest_first) const {
    auto out = never;
    for (const delivery& each : earliest_first) {
      out = std::min(out, due_ms(each));
      if (each.due_ms != 0 && each.due_ms <= now_.wall_ms)
        break;
    }
    return out;
  }

private:
  const base::backoff retry_backoff_;
  instant now_;
  std::optional<std::uint64_t> ahead_since_ms_;
  std::uint64_t trusted_since_ms_ = 0; ///< Steady time. Later due times come from this clock.
};

} // namespace quorate::durable
