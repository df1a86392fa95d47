#include "service/live/cluster_overview.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <future>
#include <ranges>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::size_t transitions_shown_max = 30;
/// The maximum number of nodes whose state the dashboard explains.
constexpr std::size_t explained_nodes_max = 24;
/// A member that doesn't persist the leader's health check entry within this time is shown as
/// unresponsive.
constexpr std::chrono::milliseconds health_probe_timeout{400};

result<std::uint64_t> measure_read_latency(client& store) {
  const auto started = std::chrono::steady_clock::now();
  const auto read = store.status(read_level::linearizable);
  if (!read)
    return read.error();
  const auto took = std::chrono::steady_clock::now() - started;
  return static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::microseconds>(took).count());
}

/// Asks the leader why each listed node is in its current membership state, and for the names of
/// the removed nodes in the history. The requests run concurrently.
std::map<node_id, explanation> fetch_node_explanations(membership_client& members,
                                                       const cluster_overview& cluster) {
  std::vector<node_id> nodes;
  nodes.reserve(cluster.node_list.nodes.rows.size());
  for (const auto& row : cluster.node_list.nodes.rows)
    nodes.push_back(row.record.id);
  for (const auto& change : cluster.history)
    if (change.node && !std::ranges::contains(nodes, change.node))
      nodes.push_back(change.node);
  std::vector<std::future<result<explanation>>> replies;
  for (const auto node : nodes | std::views::take(explained_nodes_max))
    replies.push_back(members.async_explain(node));
  std::map<node_id, explanation> out;
  for (auto& reply : replies)
    if (auto explained = reply.get())
      out.emplace(explained->node, std::move(*explained));
  return out;
}

} // namespace

result<cluster_overview> fetch_overview(membership_client& members, client& store,
                                        shard_overview& shards) {
  cluster_overview out;
  out.requested_at = std::chrono::steady_clock::now();
  nodes_filter all;
  all.parked = true;
  all.waiting = true;
  auto page = members.find_nodes(all);
  if (!page)
    return page.error();
  out.node_list = std::move(*page);
  history_filter newest;
  newest.count_max = transitions_shown_max;
  auto history = members.history(newest);
  if (!history)
    return history.error();
  out.history = std::move(*history);
  auto plan = members.plan();
  if (!plan)
    return plan.error();
  out.plan = std::move(*plan);
  out.node_state_explanations = fetch_node_explanations(members, out);
  if (const auto took = measure_read_latency(store))
    out.read_latency_us = *took;
  const auto take = [&out](auto& target, const auto& listed, const std::string& subject) {
    if (listed)
      target = *listed;
    else
      out.fetch_errors.push_back(subject + " can't be listed: " + listed.error().message);
  };
  take(out.shards, shards.fetch(store), "Shards");
  take(out.queues, list_queues(store), "Queues");
  auto health = members.check_health(health_probe_timeout);
  if (!health)
    return health.error();
  out.health = std::move(*health);
  return out;
}

} // namespace quorate::service
