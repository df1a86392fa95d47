// Determines which revisions have reached the history's maximum age.
//
// Events have no timestamps, so the leader samples the store's revision. A revision expires at the
// maximum age at the latest, and up to a sixteenth of that age earlier.
//
// Thread safety: not thread-safe. Complexity: O(1) amortized, with at most 18 samples.
#pragma once

#include "quorate/types.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>

namespace quorate::driver {

class history_expiry {
public:
  /// A new leader doesn't know the age of the history that it finds. That history expires after
  /// this time, in which watchers can reconnect. A whole age would let each election extend it.
  static constexpr std::uint64_t inherited_history_ms = 60'000;

  /// Records the store's `current` revision, and returns the newest expired revision, or zero.
  revision advance(revision current, std::uint64_t now_ms, std::uint64_t age_ms_max) {
    constexpr std::uint64_t samples_per_age = 16;
    const auto newest = samples_.empty() ? expired_ : samples_.back().last;
    const auto expires_ms = now_ms
                            + (newest ? age_ms_max : std::min(age_ms_max, inherited_history_ms));
    if (current > newest) {
      if (samples_.empty()
          || expires_ms - samples_.back().expires_ms > age_ms_max / samples_per_age)
        samples_.push_back({current, expires_ms});
      samples_.back().last = current;
    }
    for (; !samples_.empty() && samples_.front().expires_ms <= now_ms; samples_.pop_front())
      expired_ = samples_.front().last;
    return expired_;
  }

private:
  struct sample {
    revision last{};
    std::uint64_t expires_ms = 0;
  };

  std::deque<sample> samples_; ///< Oldest first.
  revision expired_{};
};

} // namespace quorate::driver
