// One deadline for several calls to a cluster.
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>

namespace quorate::api {

/// Returns the time until `end`: zero if it has passed, `max()` if `end` is `max()`.
inline std::chrono::milliseconds time_until(std::chrono::steady_clock::time_point end) noexcept {
  using std::chrono::milliseconds;
  if (end == std::chrono::steady_clock::time_point::max())
    return milliseconds::max();
  const auto now = std::chrono::steady_clock::now();
  return std::chrono::ceil<milliseconds>(std::max(end, now) - now);
}

class common_deadline {
public:
  using clock = std::chrono::steady_clock;

  /// Sets the deadline for future requests. `time_point::max()` means no deadline.
  void set(clock::time_point end) noexcept {
    deadline_ = end;
  }

  /// Returns the time until the deadline, or `max()` if no deadline is set.
  std::chrono::milliseconds remaining() const noexcept {
    return time_until(deadline_.load());
  }

private:
  std::atomic<clock::time_point> deadline_{clock::time_point::max()};
};

} // namespace quorate::api
