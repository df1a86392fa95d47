// Two processes in one shard set, each running a node with data on disk. This process sends the
// calls; the child process owns all shards and echoes each call.
#pragma once

#include "quorate/node.hpp"
#include "quorate/shards.hpp"
#include "bench/cluster_files.hpp"
#include "bench/own_process.hpp"

#include <optional>

namespace quorate::bench {

/// Thread safety: not thread-safe. The returned client and shard set have their own guarantees.
class two_nodes {
public:
  /// Forks the second process, so construct this object before any thread starts. Throws
  /// `std::runtime_error` if the cluster fails to start.
  explicit two_nodes(bool with_tls);

  const shards& shard_set() const noexcept {
    return *shard_set_;
  }
  quorate::client client() {
    return node_->client();
  }

private:
  scratch_directory directory_;
  std::optional<child_process> owner_process_;
  std::optional<node> node_;
  std::optional<shards> shard_set_;
};

} // namespace quorate::bench
