#include "runtime/membership/handover.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/memory_capacity.hpp"
#include "runtime/membership/node_kinds.hpp"
#include "runtime/membership/policy.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

namespace {

bool has_announced_exit(const observations& observed, node_id id) {
  return observed.is_stopping(id) || observed.has_shut_down(id);
}

/// Returns whether the joint change in progress gives this node a vote.
bool is_incoming_voter(const nodes_config& config, const node_record& row) {
  const auto& outgoing = config.outgoing_voters();
  return config.is_joint() && row.state == node_state::member
         && std::none_of(outgoing.begin(), outgoing.end(),
                         [&](const raft::replica& x) { return x.id == row.id; });
}

/// Returns whether the policy would give the member's vote to this node, if the node is running.
bool is_successor_candidate(const nodes_config& config, const observations& observed,
                            node_id member, const node_record& row) {
  return (may_succeed(config, member, row) || is_incoming_voter(config, row))
         && !has_announced_exit(observed, row.id) && !observed.needs_manual_promotion(row.id)
         && (position_of(row) != position::auto_join_outsider
             || has_memory_for_learner(config, observed, row.id, initiator::policy));
}

} // namespace

bool allows_handover(const nodes_config& config) {
  const auto& policy = config.policy();
  return config.feature_level() >= handover_feature_level && policy.replace_after_ms != 0
         && policy.eviction_budget != 0 && policy.warm_spares != 0;
}

bool may_succeed(const nodes_config& config, node_id member, const node_record& row) {
  return row.state == node_state::auto_join && !row.lost && row.versions.kind != node_kind::worker
         && row.versions.feature_level >= config.feature_level()
         && may_replace_member(config, member, row.id);
}

bool is_departing(const nodes_config& config, const observations& observed, node_id member) {
  const auto* row = config.find(member);
  return row != nullptr && !row->lost && allows_handover(config)
         && (observed.is_stopping(member)
             || (observed.has_shut_down(member) && observed.is_unresponsive(member)));
}

std::vector<node_id> departing_members(const nodes_config& config, const observations& observed) {
  std::vector<node_id> out;
  for (const auto id : config.members())
    if (is_departing(config, observed, id))
      out.push_back(id);
  const auto rank = [&](node_id id) {
    return std::pair{observed.is_ready(id), id == observed.leader()};
  };
  std::stable_sort(out.begin(), out.end(), [&](node_id a, node_id b) { return rank(a) < rank(b); });
  return out;
}

std::uint64_t required_stabilization_ms(const nodes_config& config, const observations& observed) {
  const auto& members = config.members();
  const bool is_urgent = std::any_of(members.begin(), members.end(), [&](node_id id) {
    return observed.is_stopping(id) && is_departing(config, observed, id);
  });
  return is_urgent ? 0 : config.policy().stabilization_ms;
}

bool is_faulty_learner(const observations& observed, node_id learner) {
  // A healthy learner may wait for a moment while the leader prepares its snapshot.
  constexpr std::uint64_t stalled_liveness_windows_max = 3;
  const auto* node = observed.find(learner);
  if (node == nullptr || !observed.is_live(learner))
    return false;
  if (node->condition != replica_condition::loading
      && observed.stalled_for_ms(learner)
           >= stalled_liveness_windows_max * observed.liveness_window_ms())
    return true;
  return node->has_full_disk || node->condition == replica_condition::slow_disk
         || node->condition == replica_condition::diverged;
}

node_id learner_useless_for_handover(const nodes_config& config, const observations& observed) {
  node_id useless{};
  std::size_t useful_count = 0;
  for (const auto id : config.learners()) {
    if (!may_displace(config, observed, id))
      continue;
    if (has_announced_exit(observed, id) || observed.is_presumed_dead(id)
        || is_faulty_learner(observed, id))
      useless = id;
    else
      ++useful_count;
  }
  return useful_count < departing_members(config, observed).size() ? useless : node_id{};
}

stop_reply decide_stop(const nodes_config& config, const observations& observed,
                       const stop_request& request, bool changes_voters) {
  const auto self = request.from.id;
  stop_reply out;
  out.boot = request.boot;
  out.leader = observed.leader();
  out.version = config.version();
  // A new leader must hear from the other nodes before it can conclude that none is waiting.
  bool is_uncertain = false;
  const auto role = config.role_of(self);
  if ((role == node_role::voter || role == node_role::leaving) && allows_handover(config)
      && remaining_pause_ms(config, observed) == 0)
    for (const auto& [id, row] : config.rows()) {
      if (out.successors.size() == limits::members_max)
        break;
      if (!is_successor_candidate(config, observed, self, row))
        continue;
      // A successor that fails during the hand-over may restart, so it keeps counting. A silent
      // outsider may instead have sent its shutdown notice to members that have left since.
      if (observed.is_live(id)
          || (contains(request.successors, id) && config.role_of(id) != node_role::outsider))
        out.successors.push_back(id);
      else if (!observed.is_presumed_dead(id) && !mutated(mutant::new_leader_permits_stop))
        is_uncertain = true;
    }
  out.may_stop = out.successors.empty() && !is_uncertain && !changes_voters;
  return out;
}

} // namespace quorate::membership
