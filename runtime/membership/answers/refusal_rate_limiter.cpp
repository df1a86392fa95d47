#include "runtime/membership/answers/refusal_rate_limiter.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/membership/answers/replies.hpp"

namespace quorate::membership {

std::vector<reported_refusal> refusal_rate_limiter::select_for_reporting(
  const std::vector<refused>& refusals, std::uint64_t now_ms) {
  constexpr std::uint64_t second_ms = 1'000;
  std::vector<reported_refusal> out;
  for (const auto& refusal : refusals) {
    if (now_ms >= window_end_ms_) {
      window_end_ms_ = now_ms + second_ms;
      reported_in_window_ = 0;
    }
    if (reported_in_window_ == limits::refusals_reported_per_second_max) {
      ++suppressed_count_;
      continue;
    }
    ++reported_in_window_;
    out.push_back({to_refusal_record(refusal), suppressed_count_});
    suppressed_count_ = 0;
  }
  return out;
}

} // namespace quorate::membership
