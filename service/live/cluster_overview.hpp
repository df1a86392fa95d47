// What the live page shows of the whole cluster. All of it comes from the leader.
#pragma once

#include "service/live/shard_overview.hpp"

#include <quorate/client.hpp>
#include <quorate/membership_client.hpp>
#include <quorate/queue.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

/// Thread safety: a plain value.
struct cluster_overview {
  nodes_page page;                 ///< All members and learners, and some of the other nodes.
  std::vector<transition> history; ///< The newest ones, oldest first.
  membership_plan plan;
  health_report health;
  std::map<node_id, explanation> explanations; ///< Why each node has its state.
  std::vector<shard_summary> shards;           ///< Of work that processes share.
  std::vector<queue_info> queues;
  std::optional<std::uint64_t> read_us; ///< How long a linearizable read took.
  std::vector<std::string> omissions;   ///< A message for each part that couldn't be read.
  std::chrono::steady_clock::time_point requested_at;
};

/// Blocks for the clients' deadline at most. Each call makes all members write an empty entry to
/// their logs, which shows within half a second which of them are silent.
result<cluster_overview> fetch_overview(membership_client& members, client& store,
                                        shard_overview& shards);

} // namespace quorate::service
