#include "runtime/membership/intents.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/node_kinds.hpp"
#include "runtime/membership/policy.hpp"
#include "runtime/membership/repair.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>
#include <variant>

namespace quorate::membership {

namespace {

/// Returns the learner that the policy would promote in place of `for_member`, or nothing if no
/// learner can replace that member immediately.
std::vector<node_id> pick_replacement(const nodes_config& config, const observations& observed,
                                      node_id for_member) {
  if (config.position_of(for_member) != position::member_voter)
    return {};
  const auto ready = sort_for_promotion(config, promotion_candidates(config, observed), for_member);
  const auto best = !ready.empty() && may_replace_member(config, for_member, ready.front())
                      ? ready.front()
                      : node_id{};
  // No replacement is needed if there are more members than the target.
  if (!best || config.members().size() > config.policy().target_members)
    return {};
  return {best};
}

struct intent_to_proposal_visitor {
  const nodes_config& config;
  const observations& leader_observations;
  proposal proposed;

  void operator()(const park_intent& x) {
    proposed.event = lifecycle_event::park;
    proposed.target_nodes = {x.node};
    proposed.force = x.force;
    proposed.replacement_learners = pick_replacement(config, leader_observations, x.node);
    proposed.reason = "parked by an operator";
  }
  void operator()(const activate_intent& x) {
    proposed.event = lifecycle_event::activate;
    proposed.target_nodes = {x.node};
    proposed.reason = "activated by an operator";
  }
  void operator()(const remove_intent& x) {
    proposed.event = lifecycle_event::remove;
    proposed.target_nodes = {x.node};
    proposed.force = x.force;
    proposed.replacement_learners = pick_replacement(config, leader_observations, x.node);
    proposed.reason = "removed by an operator";
  }
  void operator()(const replace_intent& x) {
    proposed.event = lifecycle_event::replace;
    proposed.target_nodes = {x.old_member};
    proposed.replacement_learners = {x.new_member};
    proposed.replaced_member_state = x.fate;
    proposed.reason = "replaced by an operator";
  }
  void operator()(const reconfigure_intent& x) {
    proposed.event = lifecycle_event::reconfigure;
    proposed.target_nodes = x.members;
    proposed.force = x.force;
    std::sort(proposed.target_nodes.begin(), proposed.target_nodes.end());
    proposed.target_nodes.erase(
      std::unique(proposed.target_nodes.begin(), proposed.target_nodes.end()),
      proposed.target_nodes.end());
    proposed.reason = "reconfigured by an operator";
  }
  void operator()(const set_target_intent& x) {
    proposed.event = lifecycle_event::set_target;
    proposed.policy = config.policy();
    proposed.policy->target_members = x.target_members;
    proposed.policy->allow_even = x.allow_even;
    proposed.reason = "target set to " + std::to_string(x.target_members);
  }
  void operator()(const set_policy_intent& x) {
    proposed.event = lifecycle_event::set_policy;
    proposed.policy = x.change.applied_to(config.policy());
    proposed.reason = "policy set by an operator";
  }
  void operator()(const pause_intent& x) {
    proposed.event = lifecycle_event::pause;
    const auto now_ms = log_time_ms(config, leader_observations);
    proposed.pause = automation_pause{now_ms, now_ms + x.for_ms, x.by};
    proposed.reason = "automation paused for " + std::to_string(x.for_ms) + " ms";
  }
  void operator()(const resume_intent&) {
    proposed.event = lifecycle_event::resume;
    proposed.pause = automation_pause{};
    proposed.reason = "automation resumed by an operator";
  }
};

/// Returns whether two events change the same setting, so that one can undo the other.
bool events_affect_same_setting(lifecycle_event a, lifecycle_event b) {
  const auto policy = [](lifecycle_event x) {
    return x == lifecycle_event::set_target || x == lifecycle_event::set_policy;
  };
  const auto pause = [](lifecycle_event x) {
    return x == lifecycle_event::pause || x == lifecycle_event::resume;
  };
  return a == b || (policy(a) && policy(b)) || (pause(a) && pause(b));
}

/// Returns the original reply for a retried operation, or `op_superseded` if an operator has since
/// changed the same nodes or setting.
reconfigure_reply reply_to_retry(const nodes_config& config, const transition& before) {
  for (const auto& later : config.history()) {
    if (later.version <= before.version || later.by != initiator::operator_)
      continue;
    const auto& nodes = later.nodes;
    const bool same = std::any_of(nodes.begin(), nodes.end(), [&before](node_id id) {
      return std::count(before.nodes.begin(), before.nodes.end(), id) != 0;
    });
    if (same || events_affect_same_setting(later.event, before.event))
      return {make_error(errc::op_superseded,
                         "this was done at version " + std::to_string(before.version.value)
                           + ", and version " + std::to_string(later.version.value)
                           + " has superseded it; retry with a new op id."),
              false, before.version};
  }
  return {{}, false, before.version};
}

struct intent_event_visitor {
  lifecycle_event operator()(const park_intent&) const {
    return lifecycle_event::park;
  }
  lifecycle_event operator()(const activate_intent&) const {
    return lifecycle_event::activate;
  }
  lifecycle_event operator()(const remove_intent&) const {
    return lifecycle_event::remove;
  }
  lifecycle_event operator()(const replace_intent&) const {
    return lifecycle_event::replace;
  }
  lifecycle_event operator()(const reconfigure_intent&) const {
    return lifecycle_event::reconfigure;
  }
  lifecycle_event operator()(const set_target_intent&) const {
    return lifecycle_event::set_target;
  }
  lifecycle_event operator()(const set_policy_intent&) const {
    return lifecycle_event::set_policy;
  }
  lifecycle_event operator()(const pause_intent&) const {
    return lifecycle_event::pause;
  }
  lifecycle_event operator()(const resume_intent&) const {
    return lifecycle_event::resume;
  }
};

/// Returns whether a new leader might give this refusal only because it has had no contact with
/// some node yet.
bool refusal_may_be_premature(errc refusal) {
  // A learner that hasn't responded yet might be able to replace the member.
  return refusal == errc::no_live_quorum || refusal == errc::not_caught_up
         || refusal == errc::below_min_members;
}

/// Returns the request's `replace_intent` if its new node must be admitted as a learner first.
const replace_intent* replacement_by_outsider(const nodes_config& config,
                                              const reconfigure_request& request) {
  const auto* wanted = std::get_if<replace_intent>(&request.want);
  // The admission would change the version that `if_version` expects.
  const bool applies = wanted != nullptr && !request.if_version
                       && config.position_of(wanted->old_member) == position::member_voter
                       && config.position_of(wanted->new_member) == position::auto_join_outsider;
  return applies ? wanted : nullptr;
}

/// Returns the spare that gives up its place for an operator's choice, preferably one that isn't
/// caught up. Returns zero if there is room, or if operators have asked for all learners.
node_id spare_to_displace(const nodes_config& config, const observations& observed) {
  node_id spare{};
  for (const auto id : config.learners())
    if (may_displace(config, observed, id) && (!spare || observed.is_caught_up(spare)))
      spare = id;
  return has_room_for_learner(config) ? node_id{} : spare;
}

/// Returns the next step toward making the new node a learner: giving up a spare, or the admission.
intent_decision prepare_replacement(const nodes_config& config, const observations& observed,
                                    const replace_intent& wanted) {
  proposal step;
  step.event = lifecycle_event::admit;
  step.initiated_by = initiator::operator_;
  step.target_nodes = {wanted.new_member};
  step.reason = "an operator wants it to replace " + config.name_or_id(wanted.old_member);
  auto planned = make_plan(config, step, observed);
  const auto spare = spare_to_displace(config, observed);
  // The admission's last guard is `room`, so all its other guards hold here.
  if (spare && (planned || planned.error().code == errc::no_room)) {
    step.event = lifecycle_event::give_up;
    step.target_nodes = {spare};
    step.yields_place = true;
    step.reason = "an operator wants " + config.name_or_id(wanted.new_member) + " in its place";
    planned = make_plan(config, step, observed);
  }
  if (planned)
    return {false, std::nullopt, std::move(planned->change), true};
  auto refusal = planned.error();
  if (refusal.code == errc::not_stable || refusal.code == errc::stale_record)
    refusal = make_error(errc::not_caught_up,
                         config.name_or_id(wanted.new_member)
                           + " can't become a learner yet: the leader has no current heartbeat "
                             "from it. Check that it runs, and retry.");
  return {false, reconfigure_reply{std::move(refusal), false, config.version()}, {}};
}

} // namespace

proposal to_proposal(const reconfigure_request& request, const nodes_config& config,
                     const observations& observed) {
  intent_to_proposal_visitor visitor{config, observed, {}};
  visitor.proposed.initiated_by = initiator::operator_;
  visitor.proposed.op = request.op;
  std::visit(visitor, request.want);
  return visitor.proposed;
}

lifecycle_event event_of(const intent& requested) noexcept {
  return std::visit(intent_event_visitor{}, requested);
}

intent_decision evaluate_intent(const nodes_config& config, const observations& observed,
                                const reconfigure_request& request) {
  auto planned = make_plan(config, to_proposal(request, config, observed), observed);
  if (planned && planned->is_noop)
    return {false, reconfigure_reply{{}, false, config.version()}, {}};
  const auto* before = config.find_transition_by_op(request.op);
  if (before != nullptr && !mutated(mutant::op_executed_again))
    return {false, reply_to_retry(config, *before), {}};
  if (request.if_version && request.if_version != config.version()
      && !mutated(mutant::version_condition_ignored)) {
    auto differs = make_error(errc::version_differs,
                              "the config is at version " + std::to_string(config.version().value)
                                + ", not " + std::to_string(request.if_version.value) + '.');
    return {false, reconfigure_reply{std::move(differs), false, config.version()}, {}};
  }
  if (planned)
    return {false, std::nullopt, std::move(planned->change)};
  if (const auto* wanted = replacement_by_outsider(config, request))
    return prepare_replacement(config, observed, *wanted);
  if (refusal_may_be_premature(planned.error().code)
      && !uncontacted_replicas(config, observed).empty())
    return {true, std::nullopt, {}}; // Evaluate again once the nodes have responded or timed out.
  return {false, reconfigure_reply{planned.error(), false, config.version()}, {}};
}

node_id pick_next_leader(const nodes_config& config, const observations& observed,
                         const delta& change) {
  const auto& voters = change.config.voters;
  const auto stays = [&voters](node_id id) {
    return std::any_of(voters.begin(), voters.end(),
                       [id](const raft::replica& x) { return x.id == id; });
  };
  if (stays(observed.leader()))
    return {};
  node_id best{};
  for (auto id : config.members()) {
    if (!stays(id) || !observed.is_caught_up(id))
      continue;
    if (!best || observed.find(id)->match_index > observed.find(best)->match_index)
      best = id;
  }
  return best;
}

} // namespace quorate::membership
