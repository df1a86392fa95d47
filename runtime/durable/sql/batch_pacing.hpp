// Lets the requests of a busy host grow. Most of a small request's cost is per transaction and per
// shard, and all hosts share the database. So while batches span several shards, the next batch or
// read waits for half of a batch's duration, unless it is large already. Other loads never wait.
//
// Thread safety: not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace quorate::durable::sql {

class batch_pacing {
public:
  /// This many calls or reads make a large request.
  static constexpr std::size_t large_count = 32;

  void on_applied(std::size_t shard_count, std::uint64_t started_ms,
                  std::uint64_t now_ms) noexcept {
    constexpr std::size_t busy_shards_min = 4;
    constexpr std::uint64_t pause_ms_max = 5;
    constexpr std::uint64_t busy_ms = 100;
    pause_ms_ = std::min((now_ms - started_ms) / 2, pause_ms_max);
    busy_until_ms_ = shard_count >= busy_shards_min ? now_ms + busy_ms : 0;
  }
  /// Returns the start of the small request that follows a request that has ended now.
  std::uint64_t next_start_ms(std::uint64_t now_ms) const noexcept {
    return now_ms < busy_until_ms_ ? now_ms + pause_ms_ : 0;
  }

private:
  std::uint64_t pause_ms_ = 0;
  std::uint64_t busy_until_ms_ = 0;
};

} // namespace quorate::durable::sql
