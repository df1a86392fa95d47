#include "quorate/rollout.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace quorate {

namespace {

/// A leader doesn't promote a learner that has been silent for this long.
constexpr std::uint64_t promotable_silence_ms_max = 30'000;

std::vector<node_record> records_with_role(const nodes_view& nodes, node_role role) {
  std::vector<node_record> found;
  for (const auto& row : nodes.rows)
    if (row.role == role)
      found.push_back(row.record);
  return found;
}

/// Returns a report of no contact if the node isn't listed.
member_health health_of_node(const health_report& health, node_id node) {
  const auto found = std::find_if(health.nodes.begin(), health.nodes.end(),
                                  [node](const member_health& x) { return x.node == node; });
  return found != health.nodes.end() ? *found : member_health{node};
}

bool has_disk(const node_record& node) {
  return node.versions.kind == node_kind::durable;
}

std::string describe_lost_vote(const node_record& voter) {
  return "the vote of " + voter.name + " (" + to_string(voter.id)
         + "), whose disk is lost, hasn't moved to another node yet";
}

std::string blocker_of_voter(const node_record& self, const nodes_view& nodes,
                             const health_report& health) {
  for (const auto& voter : records_with_role(nodes, node_role::voter))
    if (voter.lost && voter.name == self.name)
      return describe_lost_vote(voter);
  return health_of_node(health, self.id).written ? "" : "this voter hasn't caught up yet";
}

/// Finds a learner that may have been stopped so recently that the leader could still give it a
/// vote to spread the voters over zones.
std::string pending_zone_exchange(const node_record& self, const nodes_view& nodes,
                                  const health_report& health) {
  std::map<std::string, std::size_t> voters_by_zone;
  std::size_t fullest = 0;
  for (const auto& voter : records_with_role(nodes, node_role::voter))
    fullest = std::max(fullest, ++voters_by_zone[labels_of(nodes, voter.id).zone]);
  if (voters_by_zone.count("") != 0)
    return {};
  for (const auto& learner : records_with_role(nodes, node_role::learner)) {
    const auto zone = labels_of(nodes, learner.id).zone;
    const auto seen = health_of_node(health, learner.id);
    if (learner.id != self.id && !zone.empty() && voters_by_zone[zone] + 1 < fullest
        && !seen.written && seen.silent_ms < promotable_silence_ms_max)
      return "the spare " + learner.name + " is about to get a vote, and hasn't responded";
  }
  return {};
}

std::string blocker_of_spare(const node_record& self, const nodes_view& nodes,
                             const health_report& health) {
  const auto voters = records_with_role(nodes, node_role::voter);
  for (const auto& voter : voters) {
    if (has_disk(voter) && !has_disk(self))
      continue;
    if (voter.lost)
      return describe_lost_vote(voter);
    if (!health_of_node(health, voter.id).written)
      return "the voter " + voter.name + " is down or behind, and hasn't been replaced yet";
  }
  const auto target = nodes.policy.target_members;
  const auto durable = static_cast<std::size_t>(
    std::count_if(voters.begin(), voters.end(), has_disk));
  if (voters.size() < target && (has_disk(self) || durable <= target / 2))
    return "the cluster has " + std::to_string(voters.size()) + " of " + std::to_string(target)
           + " voters, and this server isn't one yet";
  return pending_zone_exchange(self, nodes, health);
}

} // namespace

std::string rollout_blocker(node_id self, const nodes_view& nodes, const health_report& health) {
  if (mutated(mutant::ready_once_registered))
    return {};
  const auto own = std::find_if(nodes.rows.begin(), nodes.rows.end(),
                                [self](const node_row& x) { return x.record.id == self; });
  if (own == nodes.rows.end())
    return "the leader doesn't list this node";
  if (own->record.versions.kind == node_kind::worker || own->record.state == node_state::standby)
    return {};
  if (nodes.joint)
    return "a change of the voters is in progress";
  return own->role == node_role::voter ? blocker_of_voter(own->record, nodes, health)
                                       : blocker_of_spare(own->record, nodes, health);
}

} // namespace quorate
