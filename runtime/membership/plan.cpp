#include "runtime/membership/plan.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/registrations.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

namespace {

position position_after_replacement(replaced_fate fate) {
  switch (fate) {
  case replaced_fate::standby:
    return position::standby_outsider;
  case replaced_fate::auto_join:
    return position::auto_join_outsider;
  case replaced_fate::removed:
    return position::removed;
  }
  return position::standby_outsider;
}

/// Returns the lifecycle position to which the proposal moves its target nodes, without checking
/// that the move is legal.
position target_position_of(const proposal& proposed) {
  switch (proposed.event) {
  case lifecycle_event::admit:
    return position::auto_join_learner;
  case lifecycle_event::promote:
  case lifecycle_event::reconfigure:
    return position::member_voter;
  case lifecycle_event::replace:
    return proposed.keeps_log ? position::auto_join_learner
                              : position_after_replacement(proposed.replaced_member_state);
  case lifecycle_event::park:
    return position::standby_outsider;
  case lifecycle_event::remove:
    return position::removed;
  default:
    return position::auto_join_outsider;
  }
}

/// Returns `to`, except that a member whose disk is lost is removed instead of becoming an
/// outsider.
position adjust_for_lost_disk(const nodes_config& config, node_id id, position to) {
  const auto* row = config.find(id);
  const bool waits = to == position::auto_join_outsider || to == position::standby_outsider;
  return waits && row != nullptr && row->lost ? position::removed : to;
}

/// Fails if the node is unknown, or is leaving in a joint change.
result<void> check_node_can_move(const nodes_config& config, node_id id) {
  switch (config.position_of(id)) {
  case position::unknown:
  case position::no_cluster:
    return make_error(errc::unknown_node, to_string(id) + " isn't in the nodes config.");
  case position::auto_join_leaving:
  case position::standby_leaving:
  case position::removed_leaving:
    return make_error(errc::transition_in_flight,
                      config.name_or_id(id)
                        + " is leaving in a joint change; wait until that change completes.");
  default:
    return {};
  }
}

node_record row_after_move(const nodes_config& config, const move& m, const proposal& proposed) {
  auto row = *config.find(m.id);
  row.learner = m.to == position::auto_join_learner;
  row.state = m.to == position::member_voter       ? node_state::member
              : m.to == position::standby_outsider ? node_state::standby
                                                   : node_state::auto_join;
  if (proposed.event == lifecycle_event::give_up && !proposed.yields_place)
    ++row.give_ups;
  row.since = config_version{config.version().value + 1};
  row.why = proposed.event;
  row.by = proposed.initiated_by;
  return row;
}

result<plan> plan_position_changes(const nodes_config& config, const proposal& proposed,
                                   const observations& observed) {
  auto moves = moves_of(config, proposed);
  if (!moves)
    return moves.error();
  if (moves->empty())
    return plan{true, {}};
  delta draft;
  draft.op = operation_of(proposed);
  auto context = make_guard_context(config, *moves, draft.op);
  context.leader_observations = &observed;
  if (auto legal = check_moves(context); !legal)
    return legal.error();
  for (const auto& m : *moves) {
    if (m.to == position::removed)
      draft.removed.push_back(m.id);
    else
      draft.changed.push_back(row_after_move(config, m, proposed));
  }
  draft.outgoing = config.outgoing_voters_for_change(context.members_after);
  return plan{false, config.finalize_delta(std::move(draft))};
}

result<plan> plan_policy_change(const nodes_config& config, const proposal& proposed) {
  QUORATE_CHECK(proposed.policy.has_value());
  if (config.policy() == *proposed.policy)
    return plan{true, {}};
  // Validate before the guards run, because their messages don't name the invalid setting.
  if (auto valid = validate(*proposed.policy);
      !valid && !mutated(mutant::policy_applied_unvalidated))
    return valid.error();
  delta draft;
  draft.op = operation_of(proposed);
  draft.policy = proposed.policy;
  const auto moves = config.moves_of(draft);
  auto context = make_guard_context(config, moves, draft.op);
  context.new_policy = &*proposed.policy;
  if (auto legal = check_moves(context); !legal)
    return legal.error();
  return plan{false, config.finalize_delta(std::move(draft))};
}

result<plan> plan_automation_pause(const nodes_config& config, const proposal& proposed,
                                   const observations& observed) {
  QUORATE_CHECK(proposed.pause.has_value());
  if (proposed.event == lifecycle_event::resume && remaining_pause_ms(config, observed) == 0)
    return plan{true, {}};
  delta draft;
  draft.op = operation_of(proposed);
  draft.pause = proposed.pause;
  const auto moves = config.moves_of(draft);
  auto context = make_guard_context(config, moves, draft.op);
  context.new_pause = &*proposed.pause;
  context.leader_observations = &observed;
  if (auto legal = check_moves(context); !legal)
    return legal.error();
  return plan{false, config.finalize_delta(std::move(draft))};
}

/// Returns the reason text for the first log entry. The text warns that the disks were empty, in
/// case an unmounted volume caused an unintended bootstrap.
std::string bootstrap_reason(const std::vector<initial_member>& all, bool forced) {
  if (all.size() == 1 && !forced)
    return "founds the cluster";
  std::string names;
  for (const auto& each : all)
    names += (names.empty() ? "" : ", ") + each.name;
  return "the disks of " + names + " were empty"
         + (forced ? ", and an operator says that those of the other initial nodes hold no data"
                   : "")
         + "; if there was a cluster before, stop these nodes and look for its disks";
}

} // namespace

result<std::vector<move>> moves_of(const nodes_config& config, const proposal& proposed) {
  std::vector<move> moves;
  for (auto id : proposed.target_nodes) {
    const auto target = adjust_for_lost_disk(config, id, target_position_of(proposed));
    if (auto known = check_node_can_move(config, id); !known)
      return known.error();
    const auto from = config.position_of(id);
    if (from == position::removed && target != position::removed)
      return make_error(errc::node_removed,
                        to_string(id) + " was removed; an id is never used again.");
    // Activating a node that isn't parked is a no-op, so that a retried request succeeds.
    const bool already_active = proposed.event == lifecycle_event::activate
                                && from != position::standby_outsider;
    if (from != target && !already_active)
      moves.push_back({id, from, target});
  }
  // An incoming learner is promoted only if it replaces a member.
  const bool member_leaves = std::any_of(
    moves.begin(), moves.end(), [](const move& m) { return m.from == position::member_voter; });
  for (auto id : proposed.replacement_learners) {
    if (auto known = check_node_can_move(config, id); !known)
      return known.error();
    if (member_leaves || proposed.event == lifecycle_event::replace)
      if (config.position_of(id) != position::member_voter || member_leaves)
        moves.push_back({id, config.position_of(id), position::member_voter});
  }
  if (proposed.event == lifecycle_event::reconfigure)
    for (const auto& [id, row] : config.rows()) {
      if (contains(proposed.target_nodes, id))
        continue;
      if (row.state == node_state::member)
        moves.push_back({id, position::member_voter,
                         adjust_for_lost_disk(config, id, position::auto_join_outsider)});
      else if (mutated(mutant::park_the_unnamed) && row.state == node_state::auto_join)
        moves.push_back({id, config.position_of(id), position::standby_outsider});
    }
  return moves;
}

operation operation_of(const proposal& proposed) {
  operation op;
  op.event = proposed.event;
  op.by = proposed.initiated_by;
  op.op = proposed.op;
  op.why = proposed.reason;
  op.forced = proposed.force;
  op.named = proposed.target_nodes;
  op.named.insert(op.named.end(), proposed.replacement_learners.begin(),
                  proposed.replacement_learners.end());
  return op;
}

result<plan> make_plan(const nodes_config& config, const proposal& proposed,
                       const observations& observed) {
  switch (proposed.event) {
  case lifecycle_event::register_node:
    return plan_registrations(config, proposed);
  case lifecycle_event::re_register:
    return plan_re_registration(config, proposed, observed);
  case lifecycle_event::update:
    return plan_node_updates(config, proposed);
  case lifecycle_event::set_target:
  case lifecycle_event::set_policy:
    return plan_policy_change(config, proposed);
  case lifecycle_event::pause:
  case lifecycle_event::resume:
    return plan_automation_pause(config, proposed, observed);
  case lifecycle_event::admit:
  case lifecycle_event::promote:
  case lifecycle_event::give_up:
  case lifecycle_event::replace:
  case lifecycle_event::release:
  case lifecycle_event::park:
  case lifecycle_event::activate:
  case lifecycle_event::remove:
  case lifecycle_event::reconfigure:
    return plan_position_changes(config, proposed, observed);
  // The remaining events have dedicated functions, and can't be requested of a running cluster.
  default:
    return make_error(errc::illegal_transition,
                      std::string{to_string(proposed.event)} + " can't be requested of a cluster.");
  }
}

delta make_leave_joint_delta(const nodes_config& config) {
  QUORATE_CHECK(config.is_joint(), "version", config.version().value);
  delta draft;
  draft.op.event = lifecycle_event::leave;
  draft.op.by = initiator::policy;
  draft.op.why = "the joint change is committed";
  return config.finalize_delta(std::move(draft));
}

result<delta> make_bootstrap_delta(const cluster_identity& identity, const initial_member& self,
                                   const membership_policy& policy) {
  return make_bootstrap_delta(identity, std::vector<initial_member>{self}, policy, false);
}

result<delta> make_bootstrap_delta(const cluster_identity& identity,
                                   const std::vector<initial_member>& members,
                                   const membership_policy& policy, bool forced) {
  QUORATE_CHECK(!members.empty());
  if (auto valid = validate(policy); !valid)
    return valid.error();
  if (identity.name.empty() || identity.name.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "a cluster name must have 1 to 255 bytes.");
  std::uint16_t level = UINT16_MAX;
  for (const auto& each : members)
    level = std::min(level, supported_feature_level(each.versions));
  const nodes_config nothing;
  delta draft;
  draft.op.event = lifecycle_event::provision;
  draft.op.by = initiator::operator_;
  draft.op.why = bootstrap_reason(members, forced);
  draft.op.forced = forced;
  draft.identity = identity;
  draft.policy = policy;
  for (const auto& member : members) {
    node_record row;
    row.id = node_id{static_cast<std::uint32_t>(draft.changed.size() + 1)};
    row.name = member.name;
    row.storage = member.storage;
    row.state = node_state::member;
    row.address = member.address;
    row.versions = versions_to_record(member.versions, level);
    row.boot = member.boot;
    row.since = config_version{1};
    row.why = lifecycle_event::provision;
    row.by = initiator::operator_;
    draft.op.named.push_back(row.id);
    draft.changed.push_back(std::move(row));
  }
  draft.next_id = node_id{static_cast<std::uint32_t>(members.size() + 1)};
  return nothing.finalize_delta(std::move(draft));
}

} // namespace quorate::membership
