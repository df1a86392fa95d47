// The cluster-wide data of the live dashboard, fetched from the leader.
#pragma once

#include "service/live/shard_overview.hpp"

#include <quorate/client.hpp>
#include <quorate/health.hpp>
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
  nodes_page node_list;            ///< All members and learners, and some of the other nodes.
  std::vector<transition> history; ///< The latest transitions, oldest first.
  membership_plan plan;
  health_report health;
  std::map<node_id, explanation> node_state_explanations; ///< Why each node has its state.
  std::vector<shard_summary> shards;                      ///< One summary per shard set.
  std::vector<queue_info> queues;
  std::optional<std::uint64_t> read_latency_us; ///< How long a linearizable read took.
  std::vector<std::string> fetch_errors;        ///< A message for each part that couldn't be read.
  std::chrono::steady_clock::time_point requested_at;
};

/// Fetches the overview, blocking for at most the clients' deadline. Each call makes all members
/// append an empty log entry, which reveals unresponsive members within half a second.
result<cluster_overview> fetch_overview(membership_client& members, client& store,
                                        shard_overview& shards);

} // namespace quorate::service
