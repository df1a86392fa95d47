// Summarizes shard ownership for the live dashboard.
#pragma once

#include <quorate/client.hpp>
#include <quorate/shards.hpp>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::service {

struct shard_summary {
  std::string name;
  std::size_t count = 0;
  std::size_t moving = 0;                                  ///< Shards being handed off.
  std::size_t waiting = 0;                                 ///< Shards without an owner.
  std::vector<std::pair<std::string, std::size_t>> owners; ///< Shards per process, in join order.
};

shard_summary summarize(const shard_set& from);

/// Caches the summaries for two seconds, because a refresh may read thousands of shards.
///
/// Thread safety: not thread-safe.
class shard_overview {
public:
  /// Returns the summaries. Blocks for at most the client's deadline.
  const result<std::vector<shard_summary>>& fetch(const client& from);

private:
  result<std::vector<shard_summary>> newest_{std::vector<shard_summary>{}};
  std::optional<std::chrono::steady_clock::time_point> read_at_;
};

} // namespace quorate::service
