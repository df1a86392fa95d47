// Rate-limits the reporting of refusals, and counts the suppressed refusals.
#pragma once

#include "quorate/history.hpp"
#include "messages/controller.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace quorate::membership {

/// A refusal that is reported to the service.
struct reported_refusal {
  refusal_record record;
  std::uint64_t suppressed = 0; ///< Number of refusals suppressed since the previous report.
};

/// Lets `limits::refusals_reported_per_second_max` refusals through in each second; a second begins
/// with its first refusal.
///
/// Thread safety: not thread-safe. Complexity: O(1) per refusal.
class refusal_gate {
public:
  /// Returns the refusals that are to be reported.
  std::vector<reported_refusal> filter(const std::vector<refused>& all, std::uint64_t now_ms);

private:
  std::uint64_t window_end_ms_ = 0;
  std::size_t reported_ = 0; ///< Refusals reported in the present second.
  std::uint64_t suppressed_ = 0;
};

} // namespace quorate::membership
