#include "runtime/membership/answers/reports.hpp"

#include "runtime/membership/policy.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

namespace {

/// Describes the leader's last contact with the node.
std::string contact_text(const observations& seen, node_id id) {
  const auto* node = seen.find(id);
  if (id == seen.leader())
    return "it leads";
  if (node == nullptr || !node->contacted)
    return "no contact since this leader was elected, " + duration_text(seen.leadership_age_ms())
           + " ago";
  if (node->has_shut_down)
    return "shut down gracefully " + duration_text(seen.since_contact_ms(id)) + " ago";
  return "last contact " + duration_text(seen.since_contact_ms(id)) + " ago";
}

std::string progress_text(const observations& seen, node_id id) {
  const auto* node = seen.find(id);
  if (!seen.live(id) || node == nullptr)
    return contact_text(seen, id);
  if (node->snapshot_bytes != 0)
    return format_with_commas(node->snapshot_bytes) + " bytes of a snapshot received, log "
           + format_with_commas(seen.entries_behind(id)) + " entries behind";
  return "log " + format_with_commas(seen.entries_behind(id)) + " entries behind";
}

std::string quorum_text(const std::set<node_id>& voters, const guard_context& context,
                        std::string_view phase) {
  return std::to_string(count_live(voters, *context.config, *context.observed)) + " of "
         + count_text(voters.size(), "voter") + " live " + std::string{phase} + " it, "
         + std::to_string(voters.size() / 2 + 1) + " needed";
}

std::string room_text(const nodes_config& config) {
  const auto& policy = config.policy();
  const auto members = config.members().size();
  const auto taken = members + config.learners().size();
  if (members >= policy.target_members)
    return std::to_string(taken - policy.target_members) + " of "
           + count_text(policy.warm_spares, "warm spare") + " taken";
  return "members and learners take " + std::to_string(taken) + " of "
         + count_text(policy.target_members + policy.warm_spares, "place");
}

std::string target_text(std::size_t members, std::uint32_t target) {
  return count_text(members, "member") + " after it, the target is " + std::to_string(target);
}

std::string min_members_text(const guard_context& context) {
  return count_text(context.members_after.size(), "member") + " would remain, the minimum is "
         + std::to_string(context.config->policy().effective_min_members())
         + (context.op->forced ? "; forced" : "");
}

std::string named_text(guard g, const move& subject, const guard_context& context) {
  if (holds(g, subject, context))
    return "an operator names it";
  return subject.from == position::standby_outsider
           ? "parked: only an operator's activate makes it join"
           : "no operator has named it";
}

std::string structural_text(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = context.new_policy != nullptr ? *context.new_policy : config.policy();
  const auto after = context.members_after.size();
  const auto* row = config.find(subject.id);
  switch (g) {
  case guard::named_by_operator:
    return named_text(g, subject, context);
  case guard::one_for_one:
    return count_text(config.members().size(), "member") + " before it, " + std::to_string(after)
           + " after it";
  case guard::room:
    return room_text(config);
  case guard::feature_level:
    return "its feature level is "
           + std::to_string(row != nullptr ? row->versions.feature_level : 0) + ", the cluster's "
           + std::to_string(config.feature_level());
  case guard::within_target:
  case guard::beyond_target:
    return target_text(after, policy.target_members);
  case guard::member_remains:
    return count_text(after, "member") + " would remain";
  case guard::min_members:
    return min_members_text(context);
  case guard::target_in_range:
  case guard::target_odd:
    return "a target of " + std::to_string(policy.target_members)
           + (policy.allow_even ? ", even ones are allowed" : "");
  case guard::policy_in_range: {
    const auto valid = validate_settings(policy);
    return valid ? "every setting is in its range" : valid.error().message;
  }
  case guard::lease_same:
    return "lease_ms is " + std::to_string(config.policy().lease_ms) + ", and "
           + std::to_string(policy.lease_ms) + " was requested";
  default:
    return std::string{to_string(g)} + (holds(g, subject, context) ? " holds" : " fails");
  }
}

std::string record_text(const move& subject, const guard_context& context) {
  const auto* node = context.observed->find(subject.id);
  const auto* row = context.config->find(subject.id);
  if (node == nullptr || row == nullptr)
    return "its view isn't known yet";
  return "its view is of version " + std::to_string(node->known_version.value) + ", its record of "
         + std::to_string(row->since.value);
}

std::string stable_text(const observations& seen, node_id id, std::uint64_t needed_ms) {
  if (!seen.live(id))
    return contact_text(seen, id);
  return "healthy for " + duration_text(seen.healthy_ms(id)) + " of " + duration_text(needed_ms);
}

std::string dead_text(const move& subject, const guard_context& context) {
  const auto& seen = *context.observed;
  const auto* row = context.config->find(subject.id);
  if (row != nullptr && row->lost)
    return "its disk is lost";
  if (!seen.is_unresponsive(subject.id))
    return holds(guard::dead, subject, context) ? "it is live, but its zone has too many voters"
                                                : contact_text(seen, subject.id);
  return "silent for " + duration_text(seen.since_contact_ms(subject.id)) + " of "
         + duration_text(context.config->policy().replace_after_ms);
}

std::string absence_text(const observations& seen, node_id id, std::uint64_t forget_after_ms) {
  if (seen.live(id))
    return contact_text(seen, id);
  return "silent for " + duration_text(seen.absent_ms(id)) + " of "
         + duration_text(forget_after_ms);
}

std::string stuck_text(const observations& seen, node_id id, std::uint64_t timeout_ms) {
  if (seen.caught_up(id))
    return "caught up";
  const bool silent = seen.is_unresponsive(id) && seen.since_contact_ms(id) > seen.stuck_ms(id);
  return (silent ? "silent for " : "without progress for ")
         + duration_text(silent ? seen.since_contact_ms(id) : seen.stuck_ms(id)) + " of "
         + duration_text(timeout_ms) + ", " + progress_text(seen, id);
}

std::string budget_text(const nodes_config& config, const observations& seen) {
  const auto& policy = config.policy();
  return std::to_string(policy.eviction_budget - budget_left(config, seen)) + " of "
         + count_text(policy.eviction_budget, "replacement") + " made in the last "
         + duration_text(policy.eviction_window_ms);
}

std::string observed_text(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = config.policy();
  const auto& seen = *context.observed;
  switch (g) {
  case guard::stable:
    return stable_text(seen, subject.id, policy.stabilization_ms);
  case guard::record_current:
    return record_text(subject, context);
  case guard::caught_up:
    return seen.caught_up(subject.id) ? "caught up" : progress_text(seen, subject.id);
  case guard::live_quorum:
    return quorum_text(context.members_after, context, "after");
  case guard::live_quorum_before:
    return quorum_text(config.members(), context, "before");
  case guard::stuck:
    if (displaced_learner(*context.config, seen) == subject.id)
      return displacement_reason(config, seen);
    return stuck_text(seen, subject.id, policy.transition_timeout_ms);
  case guard::dead:
    return dead_text(subject, context);
  case guard::replacement_on:
    return policy.replace_after_ms != 0 ? "after " + duration_text(policy.replace_after_ms)
                                        : "replace_after is off";
  case guard::leader_settled:
    return "this leader has observed for " + duration_text(seen.leadership_age_ms()) + " of "
           + duration_text(policy.leader_settle_ms);
  case guard::budget_left:
    return budget_text(config, seen);
  case guard::not_the_leader:
    return to_string(seen.leader()) + " leads";
  case guard::not_paused:
    return paused_ms(config, seen) == 0 ? "automation isn't paused" : pause_text(config, seen);
  case guard::long_gone:
    return absence_text(seen, subject.id,
                        outsider_expiry_ms(policy, context.config->find(subject.id)));
  case guard::not_a_worker:
    return holds(g, subject, context) ? "its role is server" : "its role is worker";
  case guard::durability_kept:
    return holds(g, subject, context) ? "no in-memory node takes a durable voter's place"
                                      : "the place is reserved for a node with a data directory";
  default:
    return structural_text(g, subject, context);
  }
}

/// Returns whether the guard applies to the whole change, and is therefore reported once instead of
/// per node.
bool applies_to_whole_change(guard g) {
  switch (g) {
  case guard::one_for_one:
  case guard::room:
  case guard::within_target:
  case guard::beyond_target:
  case guard::member_remains:
  case guard::min_members:
  case guard::target_in_range:
  case guard::target_odd:
  case guard::policy_in_range:
  case guard::lease_same:
  case guard::pause_in_range:
  case guard::not_paused:
  case guard::live_quorum:
  case guard::live_quorum_before:
  case guard::replacement_on:
  case guard::leader_settled:
  case guard::budget_left:
    return true;
  default:
    return false;
  }
}

void add(transition_report& report, guard_report entry) {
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
void add_missing_rule(transition_report& to, const move& subject, errc refusal) {
  add(to, {"row", false, refusal, subject.id, std::string{sentence(refusal)}});
}

void add_guards(transition_report& report, const move& subject, const guard_context& context) {
  const auto row = match_rule(subject, context);
  if (row.refusal != errc::none)
    return add_missing_rule(report, subject, row.refusal);
  for (auto g : row.rule->guards) {
    if (g == guard::none)
      continue;
    add(report, {std::string{to_string(g)}, holds(g, subject, context), refusal_of(g),
                 applies_to_whole_change(g) ? node_id{} : subject.id,
                 guard_value_text(g, subject, context)});
  }
}

/// Reports the policy's conditions for admission that are not guards in the table.
void add_admission_conditions(transition_report& report, const nodes_config& config,
                              const observations& seen, node_id id) {
  const auto* row = config.find(id);
  if (row != nullptr && row->lost)
    add(report,
        {"disk_kept", false, errc::none, id, "its disk is lost; it comes back under a new id"});
  add(report, {"heard_lately", seen.has_recent_contact(id), errc::none, id,
               seen.find(id) == nullptr
                 ? "no contact since this leader was elected"
                 : "last contact " + duration_text(seen.since_contact_ms(id)) + " ago, of "
                     + duration_text(seen.live_window_ms()) + " allowed"});
}

/// Two voters tolerate no failure, so a second candidate is worth a short wait.
void add_pairing_wait(transition_report& report, const nodes_config& config,
                      const observations& seen, const proposal& proposed) {
  const auto ready = candidates(config, seen);
  if (proposed.subjects.size() != 1 || !contains(ready, proposed.subjects.front())
      || !waits_for_pair(config, seen, ready))
    return;
  add(report, {"pairing_wait",
               false,
               errc::none,
               {},
               "waits for a second candidate, because alone it would make "
                 + std::to_string(config.members().size() + 1) + " members: for "
                 + duration_text(seen.caught_up_ms(ready.front())) + " of "
                 + duration_text(config.policy().pairing_wait_ms)});
}

bool same(const proposal& a, const proposal& b) {
  return a.event == b.event && a.subjects == b.subjects && a.incoming == b.incoming;
}

} // namespace

// -- a transition ---------------------------------------------------------------------------------

transition_report report_moves(const guard_context& context) {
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
  if (context.config->joint() && context.op->event != lifecycle_event::leave)
    add(out, {"nothing_in_flight",
              false,
              errc::transition_in_flight,
              {},
              "the joint change of version " + std::to_string(context.config->version().value)
                + " must complete first"});
  for (const auto& subject : *context.moves)
    add_guards(out, subject, context);
  return out;
}

transition_report report_proposal(const nodes_config& config, const observations& seen,
                                  const proposal& proposed, const std::optional<proposal>& first) {
  auto op = operation_of(proposed);
  if (proposed.initiated_by == initiator::operator_)
    op.named.clear(); // The proposal is hypothetical: no operator has named the node.
  const auto moves = moves_of(config, proposed);
  if (!moves) {
    transition_report out;
    out.event = proposed.event;
    out.by = proposed.initiated_by;
    add(out, {"row", false, moves.error().code, {}, moves.error().message});
    return out;
  }
  auto context = context_of(config, *moves, op);
  context.observed = &seen;
  auto out = report_moves(context);
  if (proposed.initiated_by != initiator::policy)
    return out;
  if (proposed.event == lifecycle_event::admit)
    add_admission_conditions(out, config, seen, proposed.subjects.front());
  if (proposed.event == lifecycle_event::promote)
    add_pairing_wait(out, config, seen, proposed);
  for (const auto& subject : *moves)
    if (subject.to == position::member_voter && seen.awaits_promotion(subject.id))
      add(out, {"member_promote", false, errc::none, subject.id,
                "it was added as a learner, and waits for `etcdctl member promote`"});
  if (out.possible && first && !same(proposed, *first))
    add(out, {"turn",
              false,
              errc::none,
              {},
              std::string{to_string(first->event)} + " of " + list_text(first->subjects)
                + " comes first"});
  return out;
}

std::string failed_guards_text(const transition_report& x) {
  std::string text;
  for (const auto& g : x.guards)
    if (!g.holds)
      text += (text.empty() ? "" : "; ") + g.guard + ": " + g.value;
  return text;
}

// -- a guard --------------------------------------------------------------------------------------

std::string guard_value_text(guard g, const move& subject, const guard_context& context) {
  return structural(g) || context.observed == nullptr ? structural_text(g, subject, context)
                                                      : observed_text(g, subject, context);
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

std::string pause_text(const nodes_config& config, const observations& seen) {
  const auto left_ms = paused_ms(config, seen);
  if (left_ms == 0)
    return {};
  const auto& paused_by = config.pause().by;
  return "automation is paused for another " + duration_text(left_ms) + " ("
         + (paused_by.empty() ? "by an operator" : "by " + paused_by) + ')';
}

std::string list_text(const std::vector<node_id>& ids) {
  std::string text;
  for (std::size_t i = 0; i < ids.size(); ++i)
    text += (i == 0 ? "" : i + 1 == ids.size() ? " and " : ", ") + to_string(ids[i]);
  return text;
}

std::string count_text(std::size_t count, std::string_view noun) {
  return std::to_string(count) + ' ' + std::string{noun} + (count == 1 ? "" : "s");
}

} // namespace quorate::membership
