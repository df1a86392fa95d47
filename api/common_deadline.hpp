// One deadline for several calls to a cluster.
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>

namespace quorate::api {

/// Zero if it has passed. The maximum stays that.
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

  /// For calls that begin from now on. The maximum: there is none.
  void set(clock::time_point end) noexcept {
    deadline_ = end;
  }

  /// How long a call may take that begins now; the maximum if there is no common deadline.
  std::chrono::milliseconds remaining() const noexcept {
    return time_until(deadline_.load());
  }

private:
  std::atomic<clock::time_point> deadline_{clock::time_point::max()};
};

} // namespace quorate::api
