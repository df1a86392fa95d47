// Rate-limits the reporting of refusals, and counts the suppressed refusals.
#pragma once

#include "quorate/history.hpp"
#include "messages/controller.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace quorate::membership {

/// A refused membership change, as reported to the application.
struct reported_refusal {
  refusal_record record;
  std::uint64_t suppressed_count = 0; ///< Number of refusals suppressed since the previous report.
};

/// Reports at most `limits::refusals_reported_per_second_max` refusals per one-second window. Each
/// window starts with the first refusal after the previous window.
///
/// Thread safety: not thread-safe. Complexity: O(1) per refusal.
class refusal_rate_limiter {
public:
  /// Returns the refusals that are to be reported.
  std::vector<reported_refusal> select_for_reporting(const std::vector<refused>& refusals,
                                                     std::uint64_t now_ms);

private:
  std::uint64_t window_end_ms_ = 0;
  std::size_t reported_in_window_ = 0; ///< Refusals reported in the present second.
  std::uint64_t suppressed_count_ = 0;
};

} // namespace quorate::membership
