// A circuit breaker for a process that can't start shards, for example because its database is
// down. While the breaker is open, the process keeps its running shards and accepts no more. After
// a backoff it accepts one shard as a trial, and a success closes the breaker.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/backoff.hpp"
#include "runtime/client/store_request.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace quorate::sharding {

class start_breaker {
public:
  /// Records that a shard failed to start. The breaker opens only after two different shards fail
  /// in a row, because a single failure may be the shard's fault and not the process's.
  void record_failure(std::uint32_t shard, std::uint64_t now_ms) noexcept {
    constexpr base::backoff trials{10'000, 300'000};
    const bool opens = is_open() || (last_failed_shard_ && *last_failed_shard_ != shard);
    last_failed_shard_ = shard;
    if (!opens || next_trial_ms_ != never)
      return;
    backoff_ms_ = trials.next_delay_ms(backoff_ms_);
    next_trial_ms_ = now_ms + backoff_ms_;
  }
  void record_success() noexcept {
    *this = {};
  }
  void tick(std::uint64_t now_ms) noexcept {
    if (now_ms >= next_trial_ms_)
      next_trial_ms_ = never;
  }

  bool is_open() const noexcept {
    return backoff_ms_ != 0;
  }
  /// Returns the maximum number of shards that the process accepts while the breaker is open.
  std::size_t shard_quota(std::size_t running, std::size_t starting) const noexcept {
    return running + std::max<std::size_t>(starting, next_trial_ms_ == never ? 1 : 0);
  }
  std::uint64_t due_ms() const noexcept {
    return next_trial_ms_;
  }

private:
  std::optional<std::uint32_t> last_failed_shard_;
  std::uint64_t backoff_ms_ = 0;
  std::uint64_t next_trial_ms_ = never; ///< End of the backoff, or `never` if none is running.
};

} // namespace quorate::sharding
