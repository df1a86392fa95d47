// Decides whether and when a caller repeats a request that has an idempotency key.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "runtime/client/store_request.hpp"

#include <cstdint>
#include <optional>

namespace quorate::durable {

class request_retry {
public:
  /// Returns the delay before the next attempt, or nullopt if the request fails.
  std::optional<std::uint64_t> on_failure(errc code, std::uint64_t remaining_ms) noexcept {
    const bool is_unknown = code == errc::outcome_unknown;
    if (!base::has_trait(code, base::unanswered))
      return std::nullopt;
    unknown_outcomes_ += is_unknown ? 1 : 0;
    backoff_ms_ = sharding::request_backoff.next_delay_ms(backoff_ms_);
    const auto delay_ms = is_unknown && unknown_outcomes_ > prompt_retries_max ? suspect_delay_ms
                                                                               : backoff_ms_;
    return delay_ms < remaining_ms ? std::optional{delay_ms} : std::nullopt;
  }
  /// Returns whether an attempt may have taken effect.
  bool is_in_doubt() const noexcept {
    return unknown_outcomes_ > 0;
  }

private:
  /// One fault can cause two unknown outcomes: a lost connection, and then a lost shard. A request
  /// with more may be killing its owners in a way that they can't report, such as by its memory
  /// use.
  static constexpr std::uint32_t prompt_retries_max = 2;
  static constexpr std::uint64_t suspect_delay_ms = 10'000;

  std::uint64_t backoff_ms_ = 0;
  std::uint32_t unknown_outcomes_ = 0;
};

} // namespace quorate::durable
