#include "runtime/membership/answers/refusal_gate.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/membership/answers/replies.hpp"

namespace quorate::membership {

std::vector<reported_refusal> refusal_gate::filter(const std::vector<refused>& all,
                                                   std::uint64_t now_ms) {
  constexpr std::uint64_t second_ms = 1'000;
  std::vector<reported_refusal> out;
  for (const auto& refusal : all) {
    if (now_ms >= window_end_ms_) {
      window_end_ms_ = now_ms + second_ms;
      reported_ = 0;
    }
    if (reported_ == limits::refusals_reported_per_second_max) {
      ++suppressed_;
      continue;
    }
    ++reported_;
    out.push_back({record_of(refusal), suppressed_});
    suppressed_ = 0;
  }
  return out;
}

} // namespace quorate::membership
