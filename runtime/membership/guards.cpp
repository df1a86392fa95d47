#include "runtime/membership/guards.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/membership/handover.hpp"
#include "runtime/membership/memory_capacity.hpp"
#include "runtime/membership/node_kinds.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/membership/policy.hpp"
#include "runtime/membership/repair.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>
#include <optional>

namespace quorate::membership {

namespace {

const node_record* find_changed_row(const guard_context& context, node_id id) {
  if (context.new_rows_index != nullptr) {
    const auto found = context.new_rows_index->by_id.find(id);
    return found != context.new_rows_index->by_id.end() ? found->second : nullptr;
  }
  if (context.new_rows != nullptr)
    for (const auto& row : *context.new_rows)
      if (row.id == id)
        return &row;
  return nullptr;
}

/// Returns whether no other row of the same change has this row's name, ignoring nodes whose disk
/// is lost.
bool name_is_unique_in_change(const guard_context& context, const node_record& row) {
  const auto is_free = [&](const node_record& x) {
    return x.id == row.id || x.name != row.name || x.lost;
  };
  if (context.new_rows_index == nullptr)
    return std::all_of(context.new_rows->begin(), context.new_rows->end(), is_free);
  const auto [first, last] = context.new_rows_index->by_name.equal_range(row.name);
  return std::all_of(first, last, [&](const auto& x) { return is_free(*x.second); });
}

bool storage_is_unique_in_change(const guard_context& context, const node_record& row) {
  const auto is_free = [&](const node_record& x) {
    return x.id == row.id || x.storage != row.storage;
  };
  if (context.new_rows_index == nullptr)
    return std::all_of(context.new_rows->begin(), context.new_rows->end(), is_free);
  const auto [first, last] = context.new_rows_index->by_storage_id.equal_range(row.storage);
  return std::all_of(first, last, [&](const auto& x) { return is_free(*x.second); });
}

} // namespace

node_row_index::node_row_index(const std::vector<node_record>& all) {
  for (const auto& row : all) {
    by_id.emplace(row.id, &row);
    by_name.emplace(row.name, &row);
    by_storage_id.emplace(row.storage, &row);
  }
}

namespace {

/// Returns the row as the change writes it, or else the current row.
const node_record* row_after_change(const guard_context& context, node_id id) {
  const auto* row = find_changed_row(context, id);
  return row != nullptr ? row : context.config->find(id);
}

/// Returns whether the node shares a protocol version with every member and learner, ignoring nodes
/// whose disk is lost.
bool is_protocol_compatible(const guard_context& context, const node_record& row) {
  const auto understands = [&](node_id id) {
    const auto* other = row_after_change(context, id);
    return other == nullptr || other->id == row.id || other->lost
           || (row.versions.protocol_min <= other->versions.protocol_max
               && row.versions.protocol_max >= other->versions.protocol_min);
  };
  const auto& members = context.config->members();
  const auto& learners = context.config->learners();
  return std::all_of(members.begin(), members.end(), understands)
         && std::all_of(learners.begin(), learners.end(), understands);
}

/// Returns whether this change re-registers a node, which takes over the name of the node `holder`.
bool change_reassigns_name(const guard_context& context, node_id holder) {
  const auto& moves = *context.moves;
  const auto* row = find_changed_row(context, holder);
  return context.op->event == lifecycle_event::re_register
         && ((row != nullptr && row->lost)
             || std::any_of(moves.begin(), moves.end(), [holder](const move& m) {
                  return m.id == holder && m.to == position::removed;
                }));
}

bool name_is_free(const guard_context& context, const node_record& row) {
  const auto* holder = context.config->find_by_name(row.name);
  if (holder != nullptr && !change_reassigns_name(context, holder->id))
    return false;
  return name_is_unique_in_change(context, row);
}

std::uint16_t feature_level_after_change(const guard_context& context) {
  static const std::vector<node_record> none;
  return context.config->feature_level_for_nodes(context.members_after, context.learners_after,
                                                 context.new_rows != nullptr ? *context.new_rows
                                                                             : none);
}

bool is_pause_valid(const automation_pause& pause) {
  // Wraps around if the pause ends before it starts; refused below.
  const auto for_ms = pause.until_ms - pause.since_ms;
  return for_ms >= 1 && for_ms <= limits::automation_pause_ms_max && pause.until_ms > pause.since_ms
         && pause.by.size() <= limits::name_bytes_max;
}

const membership_policy& policy_after_change(const guard_context& context) {
  return context.new_policy != nullptr ? *context.new_policy : context.config->policy();
}

bool registration_guard_holds(guard g, const move& subject, const guard_context& context) {
  const auto* row = find_changed_row(context, subject.id);
  switch (g) {
  case guard::protocol_overlaps:
    return row == nullptr || is_protocol_compatible(context, *row);
  case guard::node_name_unused:
    return row == nullptr || name_is_free(context, *row);
  case guard::storage_id_unused:
    return row == nullptr
           || (context.config->find_by_storage_id(row->storage) == nullptr
               && storage_is_unique_in_change(context, *row));
  case guard::cluster_name_same:
    return context.request == nullptr
           || context.request->cluster_name == context.config->identity().name;
  case guard::fingerprint_same:
    return context.request == nullptr || !context.request->cluster
           || context.request->cluster == context.config->identity().cluster;
  default:
    return true;
  }
}

bool structural_guard_holds(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = policy_after_change(context);
  const auto after = context.members_after.size();
  switch (g) {
  case guard::named_by_operator:
    return context.op->by == initiator::operator_ && contains(context.op->named, subject.id);
  case guard::member_count_unchanged:
    return after == config.members().size();
  case guard::room_for_learner:
    return after + context.learners_after.size()
           <= replica_capacity(config) + (context.op->by == initiator::operator_ ? 1U : 0U);
  case guard::feature_level: {
    const auto* row = row_after_change(context, subject.id);
    if (row != nullptr && context.op->event == lifecycle_event::remove)
      return may_expire(row->versions, config.feature_level());
    return row != nullptr && row->versions.feature_level >= config.feature_level();
  }
  case guard::at_most_target_size:
    return after <= policy.target_members;
  case guard::at_least_target_size:
    return after >= policy.target_members;
  case guard::member_remains:
    return after >= 1;
  case guard::min_members:
    return context.op->forced || after >= config.members().size()
           || after >= policy.effective_min_members();
  case guard::target_in_range:
    return policy.target_members >= 1 && policy.target_members <= limits::members_max;
  case guard::target_odd:
    return policy.allow_even || policy.target_members % 2 == 1;
  case guard::disk_lost: {
    const auto* row = row_after_change(context, subject.id);
    return row != nullptr && row->lost;
  }
  case guard::policy_in_range:
    return static_cast<bool>(validate_except_target_size(policy));
  case guard::lease_duration_unchanged:
    return policy.lease_ms == config.policy().lease_ms;
  case guard::pause_in_range:
    return context.new_pause != nullptr && is_pause_valid(*context.new_pause);
  default:
    return registration_guard_holds(g, subject, context);
  }
}

/// Returns whether the move avoids giving a durable node's vote to an in-memory node. `subject` is
/// a learner being promoted or a member being replaced.
bool preserves_durable_votes(const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  if (subject.to == position::member_voter)
    return may_fill_voter_vacancy(config, subject.id);
  return std::all_of(context.members_after.begin(), context.members_after.end(), [&](node_id id) {
    return config.members().count(id) != 0 || may_replace_member(config, subject.id, id);
  });
}

bool improves_zone_balance(const move& subject, const guard_context& context) {
  return std::any_of(context.moves->begin(), context.moves->end(), [&](const move& other) {
    return other.to == position::member_voter
           && voter_in_overfull_zone(*context.config, *context.leader_observations, other.id)
                == subject.id;
  });
}

/// Returns the learner that the change promotes, if any.
node_id promoted_learner(const guard_context& context) {
  for (const auto& other : *context.moves)
    if (other.to == position::member_voter)
      return other.id;
  return {};
}

bool observation_guard_holds(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = config.policy();
  const auto& seen = *context.leader_observations;
  const auto* row = config.find(subject.id);
  switch (g) {
  case guard::node_stable:
    if (context.op->by == initiator::operator_)
      return seen.has_recent_contact(subject.id);
    return seen.is_live(subject.id)
           && seen.healthy_for_ms(subject.id) >= required_stabilization_ms(config, seen);
  case guard::node_knows_latest_record: {
    const auto* node = seen.find(subject.id);
    return row != nullptr && node != nullptr && node->known_config_version >= row->since;
  }
  case guard::caught_up:
    return seen.is_caught_up(subject.id);
  case guard::live_quorum:
    return count_ready_voters(context.members_after, config, seen)
           > context.members_after.size() / 2;
  case guard::live_quorum_before:
    return count_live_voters(config.members(), config, seen) > config.members().size() / 2;
  case guard::learner_stuck:
    return (seen.is_unresponsive(subject.id)
            && seen.ms_since_last_contact(subject.id) >= policy.transition_timeout_ms)
           || seen.stalled_for_ms(subject.id) >= policy.transition_timeout_ms
           || learner_to_evict(config, seen) == subject.id;
  case guard::member_replaceable:
    return (row != nullptr && row->lost)
           || (seen.is_unresponsive(subject.id)
               && seen.ms_since_last_contact(subject.id) >= policy.replace_after_ms)
           || seen.behind_for_ms(subject.id) >= policy.replace_after_ms
           || improves_zone_balance(subject, context);
  case guard::member_yields:
    return is_departing(config, seen, subject.id)
           || (improves_zone_balance(subject, context)
               && seen.leadership_age_ms() >= policy.leader_settle_ms);
  case guard::replacement_on:
    return policy.replace_after_ms != 0;
  case guard::leader_settled:
    return seen.leadership_age_ms() >= policy.leader_settle_ms;
  case guard::eviction_budget_left:
    return is_within_eviction_budget(config, seen, subject.id, promoted_learner(context));
  case guard::not_the_leader:
    return subject.id != seen.leader();
  case guard::old_identity_dead:
    return seen.is_presumed_dead(subject.id)
           || (seen.has_shut_down(subject.id) && !is_durable(config, subject.id))
           || (row != nullptr && context.request != nullptr
               && context.request->predecessor == subject.id
               && may_be_restarted_worker(*row, *context.request));
  case guard::kind_matches:
    return row == nullptr || context.request == nullptr
           || kind_may_take_name(*row, *context.request, seen.has_shut_down(subject.id));
  case guard::not_paused:
    return remaining_pause_ms(config, seen) == 0;
  case guard::outsider_expired:
    return seen.is_presumed_dead(subject.id)
           && seen.absent_for_ms(subject.id) >= outsider_expiry_ms(policy, row);
  case guard::not_a_worker:
    return row == nullptr || row->versions.kind != node_kind::worker;
  case guard::memory_fits:
    return has_memory_for_learner(config, seen, subject.id, context.op->by);
  case guard::durable_voters_preserved:
    return preserves_durable_votes(subject, context);
  default:
    return true;
  }
}

std::string format_node_for_error(const guard_context& context, node_id id) {
  const auto* row = context.config->find(id);
  if (row == nullptr)
    row = find_changed_row(context, id);
  return row != nullptr ? row->name + " (" + to_string(id) + ')' : to_string(id);
}

/// Lists the legal events for an error message: `park, remove`.
std::string format_legal_events(position from, initiator source, transition_table_view table) {
  std::string text;
  lifecycle_event last{};
  for (const auto& row : table) {
    if (row.from != from || !row.allowed_initiators.has(source) || row.event == last)
      continue;
    last = row.event;
    text += (text.empty() ? "" : ", ") + std::string{to_string(row.event)};
  }
  return text;
}

error make_move_refusal(errc code, const move& subject, const guard_context& context) {
  if (!subject.id) // The cluster itself has no states to move between.
    return make_error(code, std::string{to_string(context.op->event)}
                              + " was requested: " + std::string{message_of(code)});
  std::string text = format_node_for_error(context, subject.id) + " is "
                     + std::string{to_string(subject.from)} + "; "
                     + std::string{to_string(context.op->event)} + " to "
                     + std::string{to_string(subject.to)}
                     + " was requested: " + std::string{message_of(code)};
  const auto legal = format_legal_events(subject.from, context.op->by, context.table);
  text += " Legal there: " + (legal.empty() ? "nothing" : legal) + '.';
  if (context.op->event == lifecycle_event::re_register && code == errc::no_live_quorum)
    text += " Its lost disk is missing from the quorum: bring the other members back, or see "
            "`quorate recover` if their disks are permanently lost.";
  return make_error(code, std::move(text));
}

error make_kind_refusal(const move& subject, const guard_context& context) {
  const auto& holder = *context.config->find(subject.id);
  return make_error(errc::name_taken,
                    "the name " + holder.name + " belongs to " + to_string(holder.id)
                      + ", a node of the kind " + std::string{to_string(holder.versions.kind)}
                      + ", and this node's kind is "
                      + std::string{to_string(context.request->versions.kind)}
                      + ". Check this node's --name, --role and --data-dir. If the other node is "
                        "permanently gone, remove it with `quorate node remove`.");
}

result<void> check_move(const move& subject, const guard_context& context) {
  const auto row = find_transition_rule(subject, context);
  if (row.refusal != errc::none)
    return make_move_refusal(row.refusal, subject, context);
  for (auto g : row.rule->guards)
    if (g != guard::none && !guard_holds(g, subject, context))
      return g == guard::kind_matches ? make_kind_refusal(subject, context)
                                      : make_move_refusal(refusal_code_of(g), subject, context);
  return {};
}

} // namespace

guard_context make_guard_context(const nodes_config& config, const std::vector<move>& moves,
                                 const operation& op) {
  guard_context context;
  context.config = &config;
  context.moves = &moves;
  context.op = &op;
  compute_members_and_learners(config, moves, context.members_after, context.learners_after);
  return context;
}

bool contains(const std::vector<node_id>& ids, node_id id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

rule_match find_transition_rule(const move& subject, const guard_context& context) {
  const transition_rule* rule = nullptr;
  bool other_initiator_allowed = false;
  for (const auto& row : context.table) {
    if (row.event != context.op->event || row.from != subject.from || row.to != subject.to)
      continue;
    if (row.allowed_initiators.has(context.op->by))
      rule = &row;
    else
      other_initiator_allowed = true;
  }
  if (rule == nullptr)
    return {nullptr, other_initiator_allowed ? errc::not_named : errc::illegal_transition};
  // A change may use the feature level that it enables, as `update` does when the last node reports
  // its new build.
  if (rule->feature_level > context.config->feature_level()
      && rule->feature_level > feature_level_after_change(context))
    return {rule, errc::feature_level_too_low};
  return {rule, errc::none};
}

bool guard_holds(guard g, const move& subject, const guard_context& context) {
  if (is_structural_guard(g))
    return structural_guard_holds(g, subject, context);
  if (g == guard::cluster_name_same || g == guard::fingerprint_same)
    return registration_guard_holds(g, subject, context);
  // There are no observations at apply time; the leader checked these guards when it proposed the
  // change.
  return context.leader_observations == nullptr || observation_guard_holds(g, subject, context);
}

result<void> check_moves(const guard_context& context) {
  QUORATE_CHECK(context.config != nullptr && context.moves != nullptr && context.op != nullptr);
  if (context.config->is_joint() && context.op->event != lifecycle_event::leave)
    return make_error(errc::transition_in_flight,
                      "a joint change is in progress at version "
                        + std::to_string(context.config->version().value)
                        + "; it must complete before the next change.");
  constexpr std::size_t unindexed_rows_max = 8;
  auto indexed = context;
  std::optional<node_row_index> index;
  if (context.new_rows != nullptr && context.new_rows->size() > unindexed_rows_max)
    indexed.new_rows_index = &index.emplace(*context.new_rows);
  for (const auto& subject : *context.moves)
    if (auto legal = check_move(subject, indexed); !legal)
      return legal;
  return {};
}

void compute_members_and_learners(const nodes_config& config, const std::vector<move>& moves,
                                  std::set<node_id>& members, std::set<node_id>& learners) {
  members = config.members();
  learners = config.learners();
  for (const auto& m : moves) {
    members.erase(m.id);
    learners.erase(m.id);
    if (m.to == position::member_voter)
      members.insert(m.id);
    if (m.to == position::auto_join_learner)
      learners.insert(m.id);
  }
}

} // namespace quorate::membership
