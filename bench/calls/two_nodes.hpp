// Two processes that share shards, each with a node and its data on disk. This one makes the calls,
// the other one has all shards and answers each call with its input.
#pragma once

#include "quorate/node.hpp"
#include "quorate/shards.hpp"
#include "bench/cluster_files.hpp"
#include "bench/own_process.hpp"

#include <optional>

namespace quorate::bench {

/// Thread safety: none; those of `node` and `shards` for what it returns.
class two_nodes {
public:
  /// To be called while this program has no threads. Throws `std::runtime_error` if they don't come
  /// to work.
  explicit two_nodes(bool with_tls);

  const shards& shard_set() const noexcept {
    return *shard_set_;
  }
  quorate::client client() {
    return node_->client();
  }

private:
  scratch_directory files_;
  std::optional<child_process> owner_process_;
  std::optional<node> node_;
  std::optional<shards> shard_set_;
};

} // namespace quorate::bench
