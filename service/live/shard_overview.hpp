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
  std::size_t shard_count = 0;
  std::size_t moving_count = 0;  ///< Shards being handed off.
  std::size_t unowned_count = 0; ///< Shards without an owner.
  std::vector<std::pair<std::string, std::size_t>> shard_count_by_process; ///< Shards per process,
                                                                           ///< in join order.
};

shard_summary summarize_shard_set(const shard_set& from);

/// Caches the summaries for two seconds, because a refresh may read thousands of shards.
///
/// Thread safety: not thread-safe.
class shard_overview {
public:
  /// Returns the summaries. Blocks for at most the client's deadline.
  const result<std::vector<shard_summary>>& fetch(const client& from);

private:
  result<std::vector<shard_summary>> cached_summaries_{std::vector<shard_summary>{}};
  std::optional<std::chrono::steady_clock::time_point> last_fetch_time_;
};

} // namespace quorate::service
