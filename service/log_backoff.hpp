// Rate-limits repeated log lines of one kind.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

namespace quorate::service {

/// Rate-limits a repeated log line. The first line is allowed immediately. The minimum interval
/// then doubles after each repetition, so that a problem that lasts for days produces few lines.
///
/// Thread safety: not thread-safe.
class log_backoff {
public:
  using clock = std::chrono::steady_clock;

  log_backoff(clock::duration shortest, clock::duration longest)
    : interval_min_(shortest),
      interval_max_(longest),
      interval_(shortest) {
    // nop
  }

  bool may_write(clock::time_point now) const {
    return !last_write_ || now - *last_write_ >= interval_;
  }

  void record_write(clock::time_point now) {
    const bool is_same_problem = last_write_ && now - *last_write_ < 2 * interval_;
    interval_ = is_same_problem ? std::min(2 * interval_, interval_max_) : interval_min_;
    last_write_ = now;
  }

private:
  const clock::duration interval_min_;
  const clock::duration interval_max_;
  clock::duration interval_;
  std::optional<clock::time_point> last_write_;
};

} // namespace quorate::service
