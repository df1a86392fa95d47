#include "apps/quorate/verbs/health.hpp"

#include "quorate/internal/node_health.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/verbs/nodes.hpp"

#include <algorithm>
#include <future>
#include <utility>

namespace quorate::app {

namespace {

constexpr std::size_t queried_nodes_max = 32;

bool is_replica(const node_row& row) {
  return row.role != node_role::outsider;
}

const node_status* status_of(node_id node, const answers& replies) {
  const auto found = replies.said.find(node);
  return found == replies.said.end() || !found->second ? nullptr : &*found->second;
}

/// Returns the node's result in the leader's health check. Returns null if there was no check, or
/// if the leader no longer counts the node as a replica.
const member_health* health_check_result_of(node_id node, const answers& replies) {
  if (!replies.proof)
    return nullptr;
  const auto& all = replies.proof->nodes;
  const auto found = std::find_if(all.begin(), all.end(),
                                  [node](const member_health& x) { return x.node == node; });
  return found == all.end() ? nullptr : &*found;
}

/// Returns whether the node has persisted the log entry that the leader proposed as a health check.
/// Always true for learners, because the quorum doesn't depend on them.
bool has_persisted_health_probe(const node_row& row, const answers& replies) {
  if (!replies.proof || row.record.state != node_state::member)
    return true;
  const auto* proof = health_check_result_of(row.record.id, replies);
  return proof != nullptr && proof->written;
}

std::string describe_unresponsive_node(const std::string& label, const node_row& row,
                                       const answers& replies) {
  const auto& reply = replies.said.at(row.record.id);
  if (!reply && reply.error().code != errc::unreachable
      && reply.error().code != errc::deadline_exceeded)
    return label + " can't be queried: " + reply.error().message;
  if (!reply)
    return label + " doesn't answer.";
  const auto* proof = health_check_result_of(row.record.id, replies);
  return label + " hasn't persisted the leader's latest probe"
         + (proof == nullptr ? "" : ": it lags by " + std::to_string(proof->lacks) + " entries")
         + '.';
}

/// Returns why the node serves nothing although it replicates and votes, or null if it doesn't wait
/// for the cluster's feature level.
const error* level_wait_of(const node_row& row, const std::string& health, const answers& replies) {
  if (health != "loading")
    return nullptr;
  const auto& cause = status_of(row.record.id, replies)->waits_for;
  return cause.code == errc::feature_level_too_low ? &cause : nullptr;
}

int memory_usage_percent(const node_status& x) {
  return static_cast<int>(100 * memory_taken(x));
}

/// A lagging spare is only a warning, because it may be receiving a snapshot.
void add_lag(cluster_health& summary, const std::string& label, const node_row& row,
             const node_status& status) {
  if (status.room == disk_room::none)
    summary.reasons.push_back("The disk of " + label + " is full, so the node takes no entries.");
  else
    (row.role == node_role::learner ? summary.warnings : summary.reasons)
      .push_back(label + " serves no requests, because it doesn't keep up with the leader.");
}

void add_node_problems(cluster_health& summary, const node_row& row, const nodes_view& view,
                       const answers& replies) {
  const auto health = health_of(row, replies);
  if (health == "ok")
    return;
  const auto label = label_of(view, row.record.id);
  if (health == "lost")
    summary.reasons.push_back("The disk of " + label + " is lost.");
  else if (health == "halted")
    summary.reasons.push_back(
      label + " has halted: " + status_of(row.record.id, replies)->halted.message);
  else if (health == "silent" && row.role == node_role::learner) // The quorum doesn't need it.
    summary.warnings.push_back("The spare " + describe_unresponsive_node(label, row, replies));
  else if (health == "silent")
    summary.reasons.push_back(describe_unresponsive_node(label, row, replies));
  else if (const auto* wait = level_wait_of(row, health, replies))
    summary.reasons.push_back(label + " serves no requests. " + wait->message);
  else if (health == "loading")
    (row.role == node_role::learner ? summary.warnings : summary.reasons)
      .push_back(label + " is loading its data.");
  else if (health == "lagging")
    add_lag(summary, label, row, *status_of(row.record.id, replies));
  else if (health == "diverged")
    summary.reasons.push_back(
      label + " serves no requests, because its data differs from the data of a majority.");
  else if (health == "disk_hangs")
    summary.reasons.push_back("The disk of " + label
                              + " is stuck: operations neither complete nor fail.");
  else if (health == "disk_slow")
    summary.reasons.push_back("The disk of " + label + " is much slower than the other disks.");
  else if (health == "mistaken")
    summary.reasons.push_back("A different node responds at the address of " + label
                              + ", or its disk is empty.");
  else if (health == "memory_low")
    summary.reasons.push_back(
      "The data of " + label + " uses "
      + std::to_string(memory_usage_percent(*status_of(row.record.id, replies)))
      + " % of its memory limit.");
  else if (health != "-")
    summary.reasons.push_back("The disk of " + label + " is almost full.");
}

void summarize_replica_health(cluster_health& summary, const nodes_view& view,
                              const answers& replies) {
  summary.feature_level = UINT16_MAX;
  for (const auto& row : view.rows) {
    if (!is_replica(row))
      continue;
    // A node with a full disk still votes, but a node with a stuck disk can't persist a vote.
    const auto health = health_of(row, replies);
    const bool is_live = health == "ok" || health == "disk_low" || health == "disk_none"
                         || health == "memory_low"
                         || level_wait_of(row, health, replies) != nullptr;
    if (row.record.state == node_state::member) {
      ++summary.members;
      if (is_live)
        ++summary.members_live;
      else
        summary.members_down.push_back(row.record.id);
    }
    summary.feature_level = std::min(summary.feature_level, row.record.versions.feature_level);
    add_node_problems(summary, row, view, replies);
  }
  summary.critical_zones = critical_zones(view, summary.members_down);
  for (const auto& [node, status] : replies.said)
    if (status)
      summary.term = std::max(summary.term, status->current_term.value);
}

/// The leader compares the state hashes and the clocks, and reports each mismatch as a counter.
void add_mismatched_replicas(cluster_health& summary, const nodes_view& view,
                             const answers& replies) {
  const auto* leader = status_of(view.leader, replies);
  if (leader == nullptr)
    return;
  for (const auto& counter : leader->counters)
    if (counter.name == "state_diverged" && counter.value != 0)
      summary.reasons.push_back("The data of " + counter.label
                                + " differs from the data of the leader "
                                + label_of(view, view.leader) + '.');
    else if (counter.name == "clock_error_seconds")
      summary.reasons.push_back("The wall clock of " + counter.label + " is wrong by "
                                + std::to_string(counter.value) + " s.");
}

/// Returns whether the node has no data directory, or nullopt if its version doesn't report that.
std::optional<bool> is_in_memory(const node_status& status) {
  for (const auto& counter : status.counters)
    if (counter.name == "storage_in_memory")
      return counter.value != 0;
  return std::nullopt;
}

/// Warns about in-memory members if other members use disks.
void warn_about_in_memory_members(cluster_health& summary, const nodes_view& view,
                                  const answers& replies) {
  bool others_on_disk = false;
  const auto earlier_warnings = summary.warnings.size();
  for (const auto& row : view.rows) {
    const auto* status = status_of(row.record.id, replies);
    const auto in_memory = status != nullptr && row.record.state == node_state::member
                             ? is_in_memory(*status)
                             : std::nullopt;
    others_on_disk = others_on_disk || in_memory == false;
    if (in_memory == true)
      summary.warnings.push_back(
        label_of(view, row.record.id)
        + " keeps its data in memory, unlike other members: when its process exits, the "
          "member is lost. Start it with --data-dir instead of --in-memory.");
  }
  if (!others_on_disk)
    summary.warnings.resize(earlier_warnings);
}

} // namespace

result<answers> ask_nodes(cluster_access& cluster, const nodes_view& view) {
  auto proof = std::async(std::launch::async, [leader = cluster.membership()]() mutable {
    return leader.check_health();
  });
  std::vector<std::pair<node_id, std::future<result<node_status>>>> pending;
  for (const auto& row : view.rows)
    if (is_replica(row) && !row.record.address.empty() && pending.size() < queried_nodes_max)
      pending.emplace_back(row.record.id,
                           std::async(std::launch::async, [&cluster, address = row.record.address] {
                             return cluster.status(address);
                           }));
  answers replies;
  for (auto& [node, reply] : pending)
    replies.said.emplace(node, reply.get());
  auto proven = proof.get();
  if (!proven)
    return proven.error();
  replies.proof = std::move(*proven);
  return replies;
}

std::string health_of(const node_row& row, const answers& replies) {
  if (row.record.lost)
    return "lost";
  const auto found = replies.said.find(row.record.id);
  if (found == replies.said.end())
    return "-";
  if (!found->second)
    return "silent";
  const auto& status = *found->second;
  if (status.halted.code != errc::none)
    return "halted";
  // A different id usually means that another node runs at this address. A starting node that
  // hasn't read its id from disk yet is reported the same way.
  if (status.id != row.record.id)
    return "mistaken";
  if (disk_hangs(status))
    return "disk_hangs";
  if (const auto condition = condition_of(status); condition != replica_condition::ready)
    return condition == replica_condition::loading     ? "loading"
           : condition == replica_condition::diverged  ? "diverged"
           : condition == replica_condition::slow_disk ? "disk_slow"
                                                       : "lagging";
  if (!has_persisted_health_probe(row, replies))
    return status.room == disk_room::none ? "lagging" : "silent";
  if (status.room == disk_room::low)
    return "disk_low";
  if (status.room == disk_room::none)
    return "disk_none";
  return memory_taken(status) >= memory_taken_alarm ? "memory_low" : "ok";
}

std::optional<std::uint64_t> lag_of(node_id node, const nodes_view& view, const answers& replies) {
  const auto* status = status_of(node, replies);
  const auto* leader = status_of(view.leader, replies);
  if (status == nullptr || leader == nullptr || !status->has_log)
    return std::nullopt;
  // The two statuses were sampled at different times, so the node may appear ahead of the leader.
  return leader->commit > status->applied ? leader->commit.value - status->applied.value : 0;
}

cluster_health health_of_cluster(const nodes_page& page, const membership_plan& plan,
                                 const answers& replies) {
  cluster_health summary;
  summarize_replica_health(summary, page.nodes, replies);
  add_mismatched_replicas(summary, page.nodes, replies);
  warn_about_in_memory_members(summary, page.nodes, replies);
  const auto majority = summary.members / 2 + 1;
  summary.tolerates = std::int64_t{summary.members_live} - std::int64_t{majority};
  if (summary.members != plan.target_members)
    summary.reasons.push_back(std::to_string(summary.members) + " of "
                              + std::to_string(plan.target_members) + " target members. "
                              + plan.summary);
  const auto wanted = std::int64_t{plan.target_members} - std::int64_t{plan.target_members / 2 + 1};
  if (summary.tolerates < wanted)
    summary.reasons.push_back(summary.tolerates < 0
                                ? "There is no quorum of live members."
                                : "The cluster tolerates " + std::to_string(summary.tolerates)
                                    + " more failures, not " + std::to_string(wanted) + '.');
  return summary;
}

std::vector<node_certificates> certificates_of_replicas(const nodes_view& view,
                                                        const answers& replies) {
  const result<node_status> not_queried = make_error(errc::unreachable, "It wasn't queried.");
  std::vector<node_certificates> out;
  for (const auto& row : view.rows) {
    const auto reply = replies.said.find(row.record.id);
    if (is_replica(row) && !row.record.lost)
      out.push_back(
        certificates_of(row.record, reply != replies.said.end() ? reply->second : not_queried));
  }
  return out;
}

} // namespace quorate::app
