#include "runtime/membership/guards.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/membership/node_kinds.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/membership/policy.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>
#include <optional>

namespace quorate::membership {

namespace {

const node_record* new_row(const guard_context& context, node_id id) {
  if (context.index != nullptr) {
    const auto found = context.index->ids.find(id);
    return found != context.index->ids.end() ? found->second : nullptr;
  }
  if (context.new_rows != nullptr)
    for (const auto& row : *context.new_rows)
      if (row.id == id)
        return &row;
  return nullptr;
}

/// Names and storages must be free in the config and among the rows that register together.
bool name_is_new(const guard_context& context, const node_record& row) {
  const auto is_free = [&](const node_record& x) {
    return x.id == row.id || x.name != row.name || x.lost;
  };
  if (context.index == nullptr)
    return std::all_of(context.new_rows->begin(), context.new_rows->end(), is_free);
  const auto [first, last] = context.index->names.equal_range(row.name);
  return std::all_of(first, last, [&](const auto& x) { return is_free(*x.second); });
}

bool storage_is_new(const guard_context& context, const node_record& row) {
  const auto is_free = [&](const node_record& x) {
    return x.id == row.id || x.storage != row.storage;
  };
  if (context.index == nullptr)
    return std::all_of(context.new_rows->begin(), context.new_rows->end(), is_free);
  const auto [first, last] = context.index->storages.equal_range(row.storage);
  return std::all_of(first, last, [&](const auto& x) { return is_free(*x.second); });
}

} // namespace

row_index::row_index(const std::vector<node_record>& all) {
  for (const auto& row : all) {
    ids.emplace(row.id, &row);
    names.emplace(row.name, &row);
    storages.emplace(row.storage, &row);
  }
}

namespace {

bool live_majority(const std::set<node_id>& voters, const guard_context& context) {
  return count_live(voters, *context.config, *context.observed) > voters.size() / 2;
}

/// Returns the row as the change writes it, or else the current row.
const node_record* row_after(const guard_context& context, node_id id) {
  const auto* row = new_row(context, id);
  return row != nullptr ? row : context.config->find(id);
}

/// Returns whether the node shares a protocol version with every member and learner, ignoring nodes
/// whose disk is lost.
bool is_protocol_compatible(const guard_context& context, const node_record& row) {
  const auto understands = [&](node_id id) {
    const auto* other = row_after(context, id);
    return other == nullptr || other->id == row.id || other->lost
           || (row.versions.protocol_min <= other->versions.protocol_max
               && row.versions.protocol_max >= other->versions.protocol_min);
  };
  const auto& members = context.config->members();
  const auto& learners = context.config->learners();
  return std::all_of(members.begin(), members.end(), understands)
         && std::all_of(learners.begin(), learners.end(), understands);
}

/// Returns whether this change takes the name away from `holder`.
bool hands_over_name(const guard_context& context, node_id holder) {
  const auto& moves = *context.moves;
  const auto* row = new_row(context, holder);
  return context.op->event == lifecycle_event::re_register
         && ((row != nullptr && row->lost)
             || std::any_of(moves.begin(), moves.end(), [holder](const move& m) {
                  return m.id == holder && m.to == position::removed;
                }));
}

bool name_is_free(const guard_context& context, const node_record& row) {
  const auto* holder = context.config->find_name(row.name);
  if (holder != nullptr && !hands_over_name(context, holder->id))
    return false;
  return name_is_new(context, row);
}

std::uint16_t feature_level_after(const guard_context& context) {
  static const std::vector<node_record> none;
  return context.config->feature_level_with(context.members_after, context.learners_after,
                                            context.new_rows != nullptr ? *context.new_rows : none);
}

bool pause_in_range(const automation_pause& pause) {
  const auto for_ms = pause.until_ms - pause.since_ms; // Unsigned: a pause that ends before it
                                                       // begins has a huge length, and is refused.
  return for_ms >= 1 && for_ms <= limits::automation_pause_ms_max && pause.until_ms > pause.since_ms
         && pause.by.size() <= limits::name_bytes_max;
}

const membership_policy& policy_of(const guard_context& context) {
  return context.new_policy != nullptr ? *context.new_policy : context.config->policy();
}

bool register_guard(guard g, const move& subject, const guard_context& context) {
  const auto* row = new_row(context, subject.id);
  switch (g) {
  case guard::protocol_overlaps:
    return row == nullptr || is_protocol_compatible(context, *row);
  case guard::name_free:
    return row == nullptr || name_is_free(context, *row);
  case guard::storage_id_free:
    return row == nullptr
           || (context.config->find_storage(row->storage) == nullptr
               && storage_is_new(context, *row));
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

bool structural_guard(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = policy_of(context);
  const auto after = context.members_after.size();
  switch (g) {
  case guard::named_by_operator:
    return context.op->by == initiator::operator_ && contains(context.op->named, subject.id);
  case guard::one_for_one:
    return after == config.members().size();
  case guard::room:
    return after + context.learners_after.size() <= policy.target_members + policy.warm_spares;
  case guard::feature_level: {
    const auto* row = row_after(context, subject.id);
    return row != nullptr && row->versions.feature_level >= config.feature_level();
  }
  case guard::within_target:
    return after <= policy.target_members;
  case guard::beyond_target:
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
    const auto* row = row_after(context, subject.id);
    return row != nullptr && row->lost;
  }
  case guard::policy_in_range:
    return static_cast<bool>(validate_settings(policy));
  case guard::lease_same:
    return policy.lease_ms == config.policy().lease_ms;
  case guard::pause_in_range:
    return context.new_pause != nullptr && pause_in_range(*context.new_pause);
  default:
    return register_guard(g, subject, context);
  }
}

/// `subject` is a learner that is promoted, or a member that is replaced.
bool keeps_durability(const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  if (subject.to == position::member_voter)
    return may_fill_vacancy(config, subject.id);
  return std::all_of(context.members_after.begin(), context.members_after.end(), [&](node_id id) {
    return config.members().count(id) != 0 || may_replace(config, subject.id, id);
  });
}

bool relieves_crowded_zone(const move& subject, const guard_context& context) {
  return std::any_of(context.moves->begin(), context.moves->end(), [&](const move& other) {
    return other.to == position::member_voter
           && crowded_voter(*context.config, *context.observed, other.id) == subject.id;
  });
}

bool observed_guard(guard g, const move& subject, const guard_context& context) {
  const auto& config = *context.config;
  const auto& policy = config.policy();
  const auto& seen = *context.observed;
  const auto* row = config.find(subject.id);
  switch (g) {
  case guard::stable:
    return seen.live(subject.id) && seen.healthy_ms(subject.id) >= policy.stabilization_ms;
  case guard::record_current: {
    const auto* node = seen.find(subject.id);
    return row != nullptr && node != nullptr && node->known_version >= row->since;
  }
  case guard::caught_up:
    return seen.caught_up(subject.id);
  case guard::live_quorum:
    return live_majority(context.members_after, context);
  case guard::live_quorum_before:
    return live_majority(config.members(), context);
  case guard::stuck:
    return (seen.is_unresponsive(subject.id)
            && seen.since_contact_ms(subject.id) >= policy.transition_timeout_ms)
           || seen.stuck_ms(subject.id) >= policy.transition_timeout_ms
           || displaced_learner(config, seen) == subject.id;
  case guard::dead:
    return (row != nullptr && row->lost)
           || (seen.is_unresponsive(subject.id)
               && seen.since_contact_ms(subject.id) >= policy.replace_after_ms)
           || relieves_crowded_zone(subject, context);
  case guard::replacement_on:
    return policy.replace_after_ms != 0;
  case guard::leader_settled:
    return seen.leadership_age_ms() >= policy.leader_settle_ms;
  case guard::budget_left:
    return budget_left(config, seen) > 0;
  case guard::not_the_leader:
    return subject.id != seen.leader();
  case guard::identity_silent:
    return seen.is_presumed_dead(subject.id);
  case guard::not_paused:
    return paused_ms(config, seen) == 0;
  case guard::long_gone:
    return seen.is_presumed_dead(subject.id)
           && seen.absent_ms(subject.id) >= outsider_expiry_ms(policy, row);
  case guard::not_a_worker:
    return row == nullptr || row->versions.kind != node_kind::worker;
  case guard::durability_kept:
    return keeps_durability(subject, context);
  default:
    return true;
  }
}

std::string name_of(const guard_context& context, node_id id) {
  if (!id)
    return "the cluster";
  const auto* row = context.config->find(id);
  if (row == nullptr)
    row = new_row(context, id);
  return row != nullptr ? to_string(id) + " (" + row->name + ')' : to_string(id);
}

/// Lists the legal events for an error message: `park, remove`.
std::string legal_events(position from, initiator source, table_view table) {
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

error refusal(errc code, const move& subject, const guard_context& context) {
  std::string text = name_of(context, subject.id) + " is " + std::string{to_string(subject.from)}
                     + "; " + std::string{to_string(context.op->event)} + " to "
                     + std::string{to_string(subject.to)}
                     + " was requested: " + std::string{sentence(code)};
  const auto legal = legal_events(subject.from, context.op->by, context.table);
  text += " Legal there: " + (legal.empty() ? "nothing" : legal) + '.';
  if (context.op->event == lifecycle_event::re_register && code == errc::no_live_quorum)
    text += " Its lost disk is missing from the quorum: bring the other members back, or see "
            "`quorate recover` if their disks are permanently lost.";
  return make_error(code, std::move(text));
}

result<void> check_move(const move& subject, const guard_context& context) {
  const auto row = match_rule(subject, context);
  if (row.refusal != errc::none)
    return refusal(row.refusal, subject, context);
  for (auto g : row.rule->guards)
    if (g != guard::none && !holds(g, subject, context))
      return refusal(refusal_of(g), subject, context);
  return {};
}

} // namespace

guard_context context_of(const nodes_config& config, const std::vector<move>& moves,
                         const operation& op) {
  guard_context context;
  context.config = &config;
  context.moves = &moves;
  context.op = &op;
  resulting_sets(config, moves, context.members_after, context.learners_after);
  return context;
}

bool contains(const std::vector<node_id>& ids, node_id id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

rule_match match_rule(const move& subject, const guard_context& context) {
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
      && rule->feature_level > feature_level_after(context))
    return {rule, errc::feature_level_too_low};
  return {rule, errc::none};
}

bool holds(guard g, const move& subject, const guard_context& context) {
  if (structural(g))
    return structural_guard(g, subject, context);
  if (g == guard::cluster_name_same || g == guard::fingerprint_same)
    return register_guard(g, subject, context);
  // There are no observations at apply time; the leader checked these guards when it proposed the
  // change.
  return context.observed == nullptr || observed_guard(g, subject, context);
}

result<void> check_moves(const guard_context& context) {
  QUORATE_CHECK(context.config != nullptr && context.moves != nullptr && context.op != nullptr);
  if (context.config->joint() && context.op->event != lifecycle_event::leave)
    return make_error(errc::transition_in_flight,
                      "a joint change is in progress at version "
                        + std::to_string(context.config->version().value)
                        + "; it must complete before the next change.");
  constexpr std::size_t unindexed_rows_max = 8;
  auto indexed = context;
  std::optional<row_index> index;
  if (context.new_rows != nullptr && context.new_rows->size() > unindexed_rows_max)
    indexed.index = &index.emplace(*context.new_rows);
  for (const auto& subject : *context.moves)
    if (auto legal = check_move(subject, indexed); !legal)
      return legal;
  return {};
}

void resulting_sets(const nodes_config& config, const std::vector<move>& moves,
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
