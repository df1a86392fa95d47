// Who has how many shards of the work that processes share, for the live page.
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
  std::size_t moving = 0;                                  ///< Their holder is to give them back.
  std::size_t waiting = 0;                                 ///< Nobody has them.
  std::vector<std::pair<std::string, std::size_t>> owners; ///< How many each process has, in the
                                                           ///< order in which they joined.
};

shard_summary summarize(const shard_set& from);

/// Reads them at most every two seconds, because there may be thousands.
///
/// Thread safety: none.
class shard_overview {
public:
  /// Blocks for the client's deadline at most.
  const result<std::vector<shard_summary>>& fetch(const client& from);

private:
  result<std::vector<shard_summary>> newest_{std::vector<shard_summary>{}};
  std::optional<std::chrono::steady_clock::time_point> read_at_;
};

} // namespace quorate::service
