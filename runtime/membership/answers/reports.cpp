#include "runtime/membership/answers/reports.hpp"

#include "runtime/membership/handover.hpp"
#include "runtime/membership/memory_capacity.hpp"
#include "runtime/membership/policy.hpp"
#include "runtime/membership/repair.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

namespace {

/// Describes the leader's last contact with the node.
std::string describe_last_contact(const observations& seen, node_id id) {
  const auto* node = seen.find(id);
  if (id == seen.leader())
    return "it leads";
  if (node == nullptr || !node->has_made_contact)
    return "no contact since this leader was elected, " + duration_text(seen.leadership_age_ms())
           + " ago";
  if (node->has_shut_down)
    return "shut down gracefully " + duration_text(seen.ms_since_last_contact(id)) + " ago";
  return "last contact " + duration_text(seen.ms_since_last_contact(id)) + " ago";
}

std::string describe_log_progress(const observations& seen, node_id id) {
  const auto* node = seen.find(id);
  if (!seen.is_live(id) || node == nullptr)
    return describe_last_contact(seen, id);
  if (node->has_full_disk)
    return "its disk is full";
  if (node->condition == replica_condition::slow_disk)
    return "its disk is slow";
  if (!seen.is_ready(id) && node->condition != replica_condition::lagging)
    return node->condition == replica_condition::loading ? "loading its data"
                                                         : "its data has diverged";
  if (node->acknowledged_snapshot_bytes != 0)
    return format_with_commas(node->acknowledged_snapshot_bytes)
           + " bytes of a snapshot received, log " + format_with_commas(seen.entries_behind(id))
           + " entries behind";
  return "log " + format_with_commas(seen.entries_behind(id)) + " entries behind";
}

std::string describe_memory_need(node_id node, const guard_context& context) {
  if (!doubles_memory(*context.config, node))
    return "it doesn't change how memory is counted";
  return "without a data directory, it makes the data count twice: "
         + std::to_string(context.leader_observations->doubled_memory_percent())
         + " % of the memory limit, below "
         + std::to_string(admission_memory_percent(context.op->by)) + " % needed";
}

std::string describe_live_quorum(const std::set<node_id>& voters, std::size_t live,
                                 std::string_view phase) {
  return std::to_string(live) + " of " + format_count(voters.size(), "voter") + " live "
         + std::string{phase} + " it, " + std::to_string(voters.size() / 2 + 1) + " needed";
}

std::string describe_learner_capacity(const nodes_config& config) {
  const auto& policy = config.policy();
  const auto members = config.members().size();
  const auto taken = members + config.learners().size();
  const auto capacity = replica_capacity(config);
  if (members >= policy.target_members && capacity == policy.target_members + policy.warm_spares)
    return std::to_string(taken - policy.target_members) + " of "
           + format_count(policy.warm_spares, "warm spare") + " taken";
  return "members and learners take " + std::to_string(taken) + " of "
         + format_count(capacity, "place");
}

std::string describe_size_vs_target(std::size_t members, std::uint32_t target) {
  return format_count(members, "member") + " after it, the target is " + std::to_string(target);
}

std::string describe_min_members_guard(const guard_context& context) {
  return format_count(context.members_after.size(), "member") + " would remain, the minimum is "
         + std::to_string(context.config->policy().effective_min_members())
         + (context.op->forced ? "; forced" : "");
}

std::string describe_operator_guard(guard g, const move& subject, const guard_context& context) {
  if (guard_holds(g, subject, context))
    return "an operator names it";
  return subject.from == position::standby_outsider
           ? "parked: only an operator's activate makes it join"
           : "no operator has named it";
}

std::string describe_structural_guard(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = context.new_policy != nullptr ? *context.new_policy : config.policy();
  const auto after = context.members_after.size();
  const auto* row = config.find(subject.id);
  switch (g) {
  case guard::named_by_operator:
    return describe_operator_guard(g, subject, context);
  case guard::member_count_unchanged:
    return format_count(config.members().size(), "member") + " before it, " + std::to_string(after)
           + " after it";
  case guard::room_for_learner:
    return describe_learner_capacity(config);
  case guard::feature_level:
    return "its feature level is "
           + std::to_string(row != nullptr ? row->versions.feature_level : 0) + ", the cluster's "
           + std::to_string(config.feature_level());
  case guard::at_most_target_size:
  case guard::at_least_target_size:
    return describe_size_vs_target(after, policy.target_members);
  case guard::member_remains:
    return format_count(after, "member") + " would remain";
  case guard::min_members:
    return describe_min_members_guard(context);
  case guard::target_in_range:
  case guard::target_odd:
    return "a target of " + std::to_string(policy.target_members)
           + (policy.allow_even ? ", even ones are allowed" : "");
  case guard::policy_in_range: {
    const auto valid = validate_except_target_size(policy);
    return valid ? "every setting is in its range" : valid.error().message;
  }
  case guard::lease_duration_unchanged:
    return "lease_ms is " + std::to_string(config.policy().lease_ms) + ", and "
           + std::to_string(policy.lease_ms) + " was requested";
  default:
    return std::string{to_string(g)} + (guard_holds(g, subject, context) ? " holds" : " fails");
  }
}

std::string describe_view_freshness(const move& subject, const guard_context& context) {
  const auto* node = context.leader_observations->find(subject.id);
  const auto* row = context.config->find(subject.id);
  if (node == nullptr || row == nullptr)
    return "its view isn't known yet";
  return "its view is of version " + std::to_string(node->known_config_version.value)
         + ", its record of " + std::to_string(row->since.value);
}

std::string describe_healthy_duration(const observations& seen, node_id id,
                                      std::uint64_t needed_ms) {
  if (!seen.is_live(id))
    return describe_last_contact(seen, id);
  return "healthy for " + duration_text(seen.healthy_for_ms(id)) + " of "
         + duration_text(needed_ms);
}

std::string describe_member_failure(const move& subject, const guard_context& context) {
  const auto& seen = *context.leader_observations;
  const auto* row = context.config->find(subject.id);
  if (row != nullptr && row->lost)
    return "its disk is lost";
  if (const auto behind_ms = seen.behind_for_ms(subject.id))
    return "behind for " + duration_text(*behind_ms) + " of "
           + duration_text(context.config->policy().replace_after_ms);
  if (!seen.is_unresponsive(subject.id))
    return guard_holds(guard::member_replaceable, subject, context)
             ? "it is live, but its zone has too many voters"
             : describe_last_contact(seen, subject.id);
  return "silent for " + duration_text(seen.ms_since_last_contact(subject.id)) + " of "
         + duration_text(context.config->policy().replace_after_ms);
}

std::string describe_yielding_member(const move& subject, const guard_context& context) {
  const auto& seen = *context.leader_observations;
  if (!guard_holds(guard::member_yields, subject, context) && !allows_handover(*context.config))
    return "replace_after, eviction_budget or warm_spares is 0";
  if (seen.is_stopping(subject.id))
    return "it is stopping";
  if (seen.has_shut_down(subject.id))
    return describe_last_contact(seen, subject.id);
  return guard_holds(guard::member_yields, subject, context)
           ? "its zone has too many voters"
           : "it isn't stopping, and a leader rebalances zones only after leader_settle";
}

std::string describe_node_absence(const observations& seen, node_id id,
                                  std::uint64_t forget_after_ms) {
  if (seen.is_live(id))
    return describe_last_contact(seen, id);
  return "silent for " + duration_text(seen.absent_for_ms(id)) + " of "
         + duration_text(forget_after_ms);
}

std::string describe_learner_stall(const observations& seen, node_id id, std::uint64_t timeout_ms) {
  if (seen.is_caught_up(id))
    return "caught up";
  const bool silent = seen.is_unresponsive(id)
                      && seen.ms_since_last_contact(id) > seen.stalled_for_ms(id);
  return (silent ? "silent for " : "without progress for ")
         + duration_text(silent ? seen.ms_since_last_contact(id) : seen.stalled_for_ms(id)) + " of "
         + duration_text(timeout_ms) + ", " + describe_log_progress(seen, id);
}

std::string describe_eviction_budget(const nodes_config& config, const observations& seen) {
  const auto& policy = config.policy();
  return std::to_string(policy.eviction_budget - remaining_eviction_budget(config, seen)) + " of "
         + format_count(policy.eviction_budget, "replacement") + " made in the last "
         + duration_text(policy.eviction_window_ms);
}

std::string describe_observed_guard(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = config.policy();
  const auto& seen = *context.leader_observations;
  switch (g) {
  case guard::node_stable:
    return describe_healthy_duration(seen, subject.id, required_stabilization_ms(config, seen));
  case guard::node_knows_latest_record:
    return describe_view_freshness(subject, context);
  case guard::caught_up:
    return seen.is_caught_up(subject.id) ? "caught up" : describe_log_progress(seen, subject.id);
  case guard::live_quorum:
    return describe_live_quorum(context.members_after,
                                count_ready_voters(context.members_after, config, seen), "after");
  case guard::live_quorum_before:
    return describe_live_quorum(config.members(), count_live_voters(config.members(), config, seen),
                                "before");
  case guard::learner_stuck:
    if (learner_to_evict(*context.config, seen) == subject.id)
      return learner_eviction_reason(config, seen);
    return describe_learner_stall(seen, subject.id, policy.transition_timeout_ms);
  case guard::member_replaceable:
    return describe_member_failure(subject, context);
  case guard::member_yields:
    return describe_yielding_member(subject, context);
  case guard::replacement_on:
    return policy.replace_after_ms != 0 ? "after " + duration_text(policy.replace_after_ms)
                                        : "replace_after is off";
  case guard::leader_settled:
    return "this leader has observed for " + duration_text(seen.leadership_age_ms()) + " of "
           + duration_text(policy.leader_settle_ms);
  case guard::eviction_budget_left:
    if (remaining_eviction_budget(config, seen) == 0 && guard_holds(g, subject, context))
      return "this replacement doesn't need the budget";
    return describe_eviction_budget(config, seen);
  case guard::not_the_leader:
    return config.name_or_id(seen.leader()) + " leads";
  case guard::not_paused:
    return remaining_pause_ms(config, seen) == 0 ? "automation isn't paused"
                                                 : describe_automation_pause(config, seen);
  case guard::outsider_expired:
    return describe_node_absence(seen, subject.id,
                                 outsider_expiry_ms(policy, context.config->find(subject.id)));
  case guard::not_a_worker:
    return guard_holds(g, subject, context) ? "its role is server" : "its role is worker";
  case guard::memory_fits:
    return describe_memory_need(subject.id, context);
  case guard::durable_voters_preserved:
    return guard_holds(g, subject, context)
             ? "no in-memory node takes a durable voter's place"
             : "the place is reserved for a node with a data directory";
  default:
    return describe_structural_guard(g, subject, context);
  }
}

/// Returns whether the guard applies to the whole change, and is therefore reported once instead of
/// per node.
bool applies_to_whole_change(guard g) {
  switch (g) {
  case guard::member_count_unchanged:
  case guard::room_for_learner:
  case guard::at_most_target_size:
  case guard::at_least_target_size:
  case guard::member_remains:
  case guard::min_members:
  case guard::target_in_range:
  case guard::target_odd:
  case guard::policy_in_range:
  case guard::lease_duration_unchanged:
  case guard::pause_in_range:
  case guard::not_paused:
  case guard::live_quorum:
  case guard::live_quorum_before:
  case guard::replacement_on:
  case guard::leader_settled:
  case guard::eviction_budget_left:
    return true;
  default:
    return false;
  }
}

void add_guard_result(transition_report& report, guard_report entry) {
  const bool known = std::any_of(
    report.guards.begin(), report.guards.end(),
    [&entry](const auto& other) { return other.guard == entry.guard && other.node == entry.node; });
  if (known)
    return;
  if (!entry.holds && report.refusal == errc::none)
    report.refusal = entry.refusal;
  report.possible &= entry.holds;
  report.guards.push_back(std::move(entry));
}

/// Reports that the table has no enabled rule for the move, so no guards are evaluated.
void report_missing_rule(transition_report& to, const move& subject, errc refusal) {
  add_guard_result(to, {"row", false, refusal, subject.id, std::string{message_of(refusal)}});
}

void report_guards_of_move(transition_report& report, const move& subject,
                           const guard_context& context) {
  const auto row = find_transition_rule(subject, context);
  if (row.refusal != errc::none)
    return report_missing_rule(report, subject, row.refusal);
  for (auto g : row.rule->guards) {
    if (g == guard::none)
      continue;
    add_guard_result(report,
                     {std::string{to_string(g)}, guard_holds(g, subject, context),
                      refusal_code_of(g), applies_to_whole_change(g) ? node_id{} : subject.id,
                      describe_guard_value(g, subject, context)});
  }
}

/// Reports the policy's conditions for admission that are not guards in the table.
void report_admission_conditions(transition_report& report, const nodes_config& config,
                                 const observations& seen, node_id id) {
  const auto* row = config.find(id);
  if (row != nullptr && row->lost)
    add_guard_result(report, {"disk_kept", false, errc::none, id,
                              "its disk is lost; it comes back under a new id"});
  if (const auto* node = seen.find(id); node != nullptr && node->has_full_disk)
    add_guard_result(report, {"disk_space", false, errc::none, id, "its disk is full"});
  add_guard_result(report,
                   {"heard_lately", seen.has_recent_contact(id), errc::none, id,
                    seen.find(id) == nullptr
                      ? "no contact since this leader was elected"
                      : "last contact " + duration_text(seen.ms_since_last_contact(id))
                          + " ago, of " + duration_text(seen.liveness_window_ms()) + " allowed"});
}

/// Reports that a learner's promotion is waiting for a second learner. An even number of voters
/// adds no fault tolerance, so the policy briefly waits to promote two together.
void report_wait_for_second_learner(transition_report& report, const nodes_config& config,
                                    const observations& seen, const proposal& proposed) {
  const auto ready = vacancy_candidates(config, seen);
  if (proposed.target_nodes.size() != 1 || !contains(ready, proposed.target_nodes.front())
      || !waits_for_second_learner(config, seen, ready))
    return;
  add_guard_result(report, {"pairing_wait",
                            false,
                            errc::none,
                            {},
                            "waits for a second candidate, because alone it would make "
                              + std::to_string(config.members().size() + 1) + " members: for "
                              + duration_text(seen.caught_up_for_ms(ready.front())) + " of "
                              + duration_text(config.policy().pairing_wait_ms)});
}

bool is_same_proposal(const proposal& a, const proposal& b) {
  return a.event == b.event && a.target_nodes == b.target_nodes
         && a.replacement_learners == b.replacement_learners;
}

} // namespace

// -- transition reports ---------------------------------------------------------------------------

transition_report make_transition_report(const guard_context& context) {
  transition_report out;
  out.event = context.op->event;
  out.by = context.op->by;
  out.possible = true;
  for (const auto& subject : *context.moves)
    out.nodes.push_back(subject.id);
  if (!context.moves->empty()) {
    out.from = to_string(context.moves->front().from);
    out.to = to_string(context.moves->front().to);
  }
  if (context.config->is_joint() && context.op->event != lifecycle_event::leave)
    add_guard_result(out, {"nothing_in_flight",
                           false,
                           errc::transition_in_flight,
                           {},
                           "the joint change of version "
                             + std::to_string(context.config->version().value)
                             + " must complete first"});
  for (const auto& subject : *context.moves)
    report_guards_of_move(out, subject, context);
  return out;
}

transition_report make_proposal_report(const nodes_config& config, const observations& seen,
                                       const proposal& proposed,
                                       const std::optional<proposal>& first) {
  auto op = operation_of(proposed);
  if (proposed.initiated_by == initiator::operator_)
    op.named.clear(); // The proposal is hypothetical: no operator has named the node.
  const auto moves = moves_of(config, proposed);
  if (!moves) {
    transition_report out;
    out.event = proposed.event;
    out.by = proposed.initiated_by;
    add_guard_result(out, {"row", false, moves.error().code, {}, moves.error().message});
    return out;
  }
  auto context = make_guard_context(config, *moves, op);
  context.leader_observations = &seen;
  auto out = make_transition_report(context);
  if (proposed.initiated_by != initiator::policy)
    return out;
  if (proposed.event == lifecycle_event::admit)
    report_admission_conditions(out, config, seen, proposed.target_nodes.front());
  if (proposed.event == lifecycle_event::promote)
    report_wait_for_second_learner(out, config, seen, proposed);
  for (const auto& subject : *moves) {
    if (subject.to != position::member_voter)
      continue;
    if (seen.needs_manual_promotion(subject.id))
      add_guard_result(out, {"member_promote", false, errc::none, subject.id,
                             "it was added as a learner, and waits for `etcdctl member promote`"});
    if (const auto reason = why_unfit_to_vote(seen, subject.id); !reason.empty())
      add_guard_result(out, {"fit_to_vote", false, errc::none, subject.id, std::string{reason}});
  }
  if (out.possible && first && !is_same_proposal(proposed, *first))
    add_guard_result(out, {"turn",
                           false,
                           errc::none,
                           {},
                           std::string{to_string(first->event)} + " of "
                             + format_node_names(config, first->target_nodes) + " comes first"});
  return out;
}

std::string describe_failed_guards(const nodes_config& config, const transition_report& x) {
  std::string text;
  for (const auto& g : x.guards)
    if (!g.holds)
      text += (text.empty() ? "" : "; ") + g.guard
              + (g.node && x.nodes.size() > 1 ? " (" + config.name_or_id(g.node) + ')' : "") + ": "
              + g.value;
  return text;
}

// -- text formatting ------------------------------------------------------------------------------

std::string describe_guard_value(guard g, const move& subject, const guard_context& context) {
  return is_structural_guard(g) || context.leader_observations == nullptr
           ? describe_structural_guard(g, subject, context)
           : describe_observed_guard(g, subject, context);
}

std::string duration_text(std::uint64_t ms) {
  if (ms < 1'000)
    return std::to_string(ms) + " ms";
  const auto seconds = ms / 1'000;
  if (seconds < 10 && ms % 1'000 >= 100)
    return std::to_string(seconds) + '.' + std::to_string(ms % 1'000 / 100) + " s";
  if (seconds < 120)
    return std::to_string(seconds) + " s";
  const auto rest = seconds % 60;
  return std::to_string(seconds / 60) + " min"
         + (rest != 0 ? ' ' + std::to_string(rest) + " s" : "");
}

std::string describe_automation_pause(const nodes_config& config, const observations& seen) {
  const auto left_ms = remaining_pause_ms(config, seen);
  if (left_ms == 0)
    return {};
  const auto& paused_by = config.pause().by;
  return "automation is paused for another " + duration_text(left_ms) + " ("
         + (paused_by.empty() ? "by an operator" : "by " + paused_by) + ')';
}

std::string format_node_names(const nodes_config& config, const std::vector<node_id>& ids) {
  std::string text;
  for (std::size_t i = 0; i < ids.size(); ++i)
    text += (i == 0 ? "" : i + 1 == ids.size() ? " and " : ", ") + config.name_or_id(ids[i]);
  return text;
}

std::string format_count(std::size_t count, std::string_view noun) {
  return std::to_string(count) + ' ' + std::string{noun} + (count == 1 ? "" : "s");
}

} // namespace quorate::membership
