// Repeats a blocking step with backoff, until a deadline.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "runtime/base/backoff.hpp"

#include <cstdint>
#include <functional>

namespace quorate::client_side {

/// Real time in a service, and virtual time in a simulator.
struct blocking_clock {
  std::function<std::uint64_t()> now_ms;
  std::function<void(std::uint64_t delay_ms)> wait;
};

/// Runs `step` while `needs_retry` holds for its result, and returns the last result.
template <class Step, class Predicate>
auto retry_for(const blocking_clock& clock, std::uint64_t timeout_ms, base::backoff backoff,
               const Step& step, const Predicate& needs_retry) {
  const auto deadline_ms = clock.now_ms() + timeout_ms;
  for (std::uint64_t delay_ms = 0;;) {
    auto out = step();
    if (!needs_retry(out) || clock.now_ms() >= deadline_ms)
      return out;
    delay_ms = backoff.next_delay_ms(delay_ms);
    clock.wait(delay_ms);
  }
}

/// Repeats a read-modify-write, which returns false after a conflict. Fails with `on_timeout` after
/// ten seconds of conflicts.
inline result<void> retry_conflicts(const blocking_clock& clock, const error& on_timeout,
                                    const std::function<result<bool>()>& attempt) {
  const auto done = retry_for(clock, 10'000, {1, 50}, attempt,
                              [](const result<bool>& x) { return x && !*x; });
  if (!done)
    return done.error();
  return *done ? result<void>{} : on_timeout;
}

} // namespace quorate::client_side
