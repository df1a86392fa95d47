#include "runtime/raft/round_pacer.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

namespace {

/// Bounds the wait after a round that a stalled disk or a distant member has prolonged.
constexpr std::uint64_t hold_us_max = 4'000;
/// A lone writer's entry sometimes overlaps with an entry of the leader itself.
constexpr std::uint64_t paced_entries_min = 3;

} // namespace

void round_pacer::update(log_index last, log_index commit, std::uint64_t now_us) noexcept {
  if (commit < released_)
    return;
  if (!hold_until_us_) {
    expected_entries_ = last.value - before_round_.value;
    hold_until_us_ = now_us + std::min(now_us - released_us_, hold_us_max);
  }
  if (expected_entries_ < paced_entries_min || last.value - released_.value >= expected_entries_
      || now_us >= *hold_until_us_)
    release(last, now_us);
}

void round_pacer::release(log_index last, std::uint64_t now_us) noexcept {
  if (last == released_)
    return;
  before_round_ = std::exchange(released_, last);
  released_us_ = now_us;
  hold_until_us_.reset();
}

} // namespace quorate::raft
