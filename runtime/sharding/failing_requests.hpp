// Decides whether a caller's requests keep failing, which the health check reports.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "runtime/client/store_request.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::sharding {

class failing_requests {
public:
  /// The requests that are in flight during one crash fail within a shorter time.
  static constexpr std::uint64_t duration_ms_min = 2'000;
  /// Longer than the default request timeout, so the timeouts of a sequential caller form a series.
  static constexpr std::uint64_t gap_ms_max = 12'000;

  /// Returns whether an error means that the service, and not the request, is at fault.
  static bool counts(errc code) noexcept {
    return base::has_trait(code, base::unanswered | base::out_of_space) || code == errc::overloaded
           || code == errc::database_unavailable;
  }

  void record(errc code, std::uint64_t now_ms) {
    tick(now_ms);
    if (ends_ms_ == never)
      started_ms_ = now_ms;
    ends_ms_ = now_ms + gap_ms_max;
    if (now_ms >= started_ms_ + duration_ms_min)
      cause_ = to_string(code);
  }
  void tick(std::uint64_t now_ms) {
    if (now_ms >= ends_ms_)
      *this = {};
  }
  std::uint64_t due_ms() const noexcept {
    return ends_ms_;
  }
  /// Returns the name of the latest error, if requests keep failing.
  const std::optional<std::string>& cause() const noexcept {
    return cause_;
  }

private:
  std::uint64_t started_ms_ = 0;
  std::uint64_t ends_ms_ = never;
  std::optional<std::string> cause_;
};

} // namespace quorate::sharding
