#include "apps/quorate/verbs/health.hpp"

#include "apps/quorate/verbs/nodes.hpp"

#include <algorithm>
#include <future>
#include <utility>

namespace quorate::app {

namespace {

constexpr std::size_t asked_max = 32;

bool takes_part(const node_row& row) {
  return row.role != node_role::outsider;
}

const node_status* status_of(node_id node, const answers& heard) {
  const auto found = heard.said.find(node);
  return found == heard.said.end() || !found->second ? nullptr : &*found->second;
}

/// Null: the leader wasn't asked, or doesn't know the node as one that takes part any more.
const member_health* proof_of(node_id node, const answers& heard) {
  if (!heard.proof)
    return nullptr;
  const auto& all = heard.proof->nodes;
  const auto found = std::find_if(all.begin(), all.end(),
                                  [node](const member_health& x) { return x.node == node; });
  return found == all.end() ? nullptr : &*found;
}

/// A learner may take its time: the cluster doesn't count on it yet.
bool has_written(const node_row& row, const answers& heard) {
  if (!heard.proof || row.record.state != node_state::member)
    return true;
  const auto* proof = proof_of(row.record.id, heard);
  return proof != nullptr && proof->written;
}

/// Where only one node can be reached, those of an older release can't be asked by way of it. Their
/// leader's word that they write is enough then.
bool is_excused(const node_row& row, const answers& heard) {
  const auto& said = heard.said.at(row.record.id);
  const auto* proof = proof_of(row.record.id, heard);
  return !said && said.error().code == errc::feature_level_too_low && proof != nullptr
         && has_written(row, heard);
}

std::string words_for_silence(const std::string& label, const node_row& row, const answers& heard) {
  const auto& said = heard.said.at(row.record.id);
  if (!said && said.error().code != errc::unreachable
      && said.error().code != errc::deadline_exceeded)
    return label + " can't be queried: " + said.error().message;
  if (!said)
    return label + " doesn't answer.";
  const auto* proof = proof_of(row.record.id, heard);
  return label + " hasn't persisted the leader's latest probe"
         + (proof == nullptr ? "" : ": it lags by " + std::to_string(proof->lacks) + " entries")
         + '.';
}

int percent_of_memory(const node_status& x) {
  return static_cast<int>(100 * memory_taken(x));
}

void judge_node(cluster_health& of, const node_row& row, const nodes_view& view,
                const answers& heard) {
  const auto health = health_of(row, heard);
  if (health == "ok")
    return;
  const auto label = label_of(view, row.record.id);
  if (health == "lost")
    of.reasons.push_back("The disk of " + label + " is lost.");
  else if (health == "halted")
    of.reasons.push_back(label + " has halted: " + status_of(row.record.id, heard)->halted.message);
  else if (health == "silent")
    of.reasons.push_back(words_for_silence(label, row, heard));
  else if (health == "disk_hangs")
    of.reasons.push_back("The disk of " + label
                         + " is stuck: operations neither complete nor fail.");
  else if (health == "mistaken")
    of.reasons.push_back("A different node responds at the address of " + label
                         + ", or its disk is empty.");
  else if (health == "memory_low")
    of.reasons.push_back("The data of " + label + " uses "
                         + std::to_string(percent_of_memory(*status_of(row.record.id, heard)))
                         + " % of its memory limit.");
  else if (health != "-")
    of.reasons.push_back("The disk of " + label + " is almost full.");
}

void count(cluster_health& of, const nodes_view& view, const answers& heard) {
  of.feature_level = UINT16_MAX;
  std::vector<node_id> down;
  for (const auto& row : view.rows) {
    if (!takes_part(row))
      continue;
    if (row.record.state == node_state::member) {
      ++of.members;
      // A full disk takes no writes, but its node votes; one that hangs keeps no vote either.
      const auto health = health_of(row, heard);
      if (health == "ok" || health == "disk_low" || health == "disk_none" || health == "memory_low")
        ++of.members_live;
      else
        down.push_back(row.record.id);
    } else if (row.record.learner) {
      ++of.warm_spares;
    }
    of.feature_level = std::min(of.feature_level, row.record.versions.feature_level);
    judge_node(of, row, view, heard);
  }
  of.critical_zones = critical_zones(view, down);
  for (const auto& [node, status] : heard.said)
    if (status)
      of.term = std::max(of.term, status->current_term.value);
}

/// Whether it has no data directory. None: it is of a build that doesn't say.
std::optional<bool> is_in_memory(const node_status& of) {
  for (const auto& one : of.counters)
    if (one.name == "storage_in_memory")
      return one.value != 0;
  return std::nullopt;
}

/// Somebody has forgotten an option. (Where all are in memory, it is meant.)
void warn_of_memory(cluster_health& of, const nodes_view& view, const answers& heard) {
  bool others_on_disk = false;
  for (const auto& row : view.rows) {
    const auto* status = status_of(row.record.id, heard);
    const auto in_memory = status != nullptr && row.record.state == node_state::member
                             ? is_in_memory(*status)
                             : std::nullopt;
    others_on_disk = others_on_disk || in_memory == false;
    if (in_memory == true)
      of.warnings.push_back(
        label_of(view, row.record.id)
        + " keeps its data in memory, unlike other members: when its process exits, the "
          "member is lost. Start it with --data-dir.");
  }
  if (!others_on_disk)
    of.warnings.clear();
}

} // namespace

result<answers> ask_nodes(cluster_access& in, const nodes_view& view) {
  auto proof = std::async(std::launch::async,
                          [leader = in.membership()]() mutable { return leader.check_health(); });
  std::vector<std::pair<node_id, std::future<result<node_status>>>> asked;
  for (const auto& row : view.rows)
    if (takes_part(row) && !row.record.address.empty() && asked.size() < asked_max)
      asked.emplace_back(row.record.id,
                         std::async(std::launch::async, [&in, address = row.record.address] {
                           return in.status(address);
                         }));
  answers heard;
  for (auto& [node, answer] : asked)
    heard.said.emplace(node, answer.get());
  auto proven = proof.get();
  if (proven)
    heard.proof = std::move(*proven);
  else if (proven.error().code != errc::feature_level_too_low)
    return proven.error();
  return heard;
}

std::string health_of(const node_row& row, const answers& heard) {
  if (row.record.lost)
    return "lost";
  const auto found = heard.said.find(row.record.id);
  if (found == heard.said.end())
    return "-";
  if (!found->second)
    return is_excused(row, heard) ? "ok" : "silent";
  const auto& status = *found->second;
  if (status.halted.code != errc::none)
    return "halted";
  // One that has just started says nothing either before it has read its disk. It isn't there yet.
  if (status.id != row.record.id)
    return "mistaken";
  if (disk_hangs(status))
    return "disk_hangs";
  if (!has_written(row, heard))
    return "silent";
  if (status.room == disk_room::low)
    return "disk_low";
  if (status.room == disk_room::none)
    return "disk_none";
  return memory_taken(status) >= memory_taken_alarm ? "memory_low" : "ok";
}

std::optional<std::uint64_t> lag_of(node_id node, const nodes_view& view, const answers& heard) {
  const auto* own = status_of(node, heard);
  const auto* leader = status_of(view.leader, heard);
  if (own == nullptr || leader == nullptr || !own->has_log)
    return std::nullopt;
  // They were asked one after the other, so the node may be ahead of what the leader said.
  return leader->commit > own->applied ? leader->commit.value - own->applied.value : 0;
}

cluster_health health_of_cluster(const nodes_page& page, const membership_plan& plan,
                                 const answers& heard) {
  cluster_health of;
  of.waiting = static_cast<std::uint32_t>(page.waiting);
  of.parked = static_cast<std::uint32_t>(page.parked);
  count(of, page.nodes, heard);
  warn_of_memory(of, page.nodes, heard);
  const auto majority = of.members / 2 + 1;
  of.tolerates = std::int64_t{of.members_live} - std::int64_t{majority};
  if (of.members != plan.target_members)
    of.reasons.push_back(std::to_string(of.members) + " of " + std::to_string(plan.target_members)
                         + " target members. " + plan.summary);
  const auto wanted = std::int64_t{plan.target_members} - std::int64_t{plan.target_members / 2 + 1};
  if (of.tolerates < wanted)
    of.reasons.push_back(of.tolerates < 0
                           ? "There is no quorum of live members."
                           : "The cluster tolerates " + std::to_string(of.tolerates)
                               + " more failures, not " + std::to_string(wanted) + '.');
  return of;
}

} // namespace quorate::app
