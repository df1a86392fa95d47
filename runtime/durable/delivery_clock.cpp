#include "runtime/durable/delivery_clock.hpp"

#include <algorithm>

namespace quorate::durable {

delivery_clock::step delivery_clock::set(instant measured) {
  const auto expected_ms = now_.wall_ms == 0 ? measured.wall_ms
                                             : now_.wall_ms + (measured.steady_ms - now_.steady_ms);
  now_ = measured;
  if (measured.wall_ms > expected_ms + step_ms_min) {
    const bool is_new = !ahead_since_ms_;
    ahead_since_ms_ = ahead_since_ms_.value_or(now_.steady_ms);
    if (now_.steady_ms < *ahead_since_ms_ + forward_step_hold_ms) {
      now_.wall_ms = expected_ms;
      return is_new ? step::forward : step::none;
    }
  }
  ahead_since_ms_.reset();
  if (measured.wall_ms + step_ms_min >= expected_ms)
    return step::none;
  trusted_since_ms_ = now_.steady_ms;
  return step::back;
}

std::optional<std::uint64_t> delivery_clock::delay_of(const delivery& next) const {
  return next.attempts > 0 ? retry_backoff_.delay_after_failures(next.attempts) : next.delay_ms;
}

std::uint64_t delivery_clock::due_ms(const delivery& next) const {
  if (next.due_ms == 0)
    return now_.wall_ms;
  if (next.is_held())
    return now_.wall_ms + delivery::held_check_ms;
  if (next.due_ms <= now_.wall_ms + step_ms_min)
    return next.due_ms;
  const auto ahead_ms = next.due_ms - now_.wall_ms - step_ms_min;
  const auto delay_ms = delay_of(next).value_or(ahead_ms);
  if (delay_ms >= ahead_ms)
    return next.due_ms;
  return now_.wall_ms - std::min(now_.wall_ms, now_.steady_ms - trusted_since_ms_) + delay_ms;
}

} // namespace quorate::durable
