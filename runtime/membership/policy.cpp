#include "runtime/membership/policy.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/handover.hpp"
#include "runtime/membership/memory_capacity.hpp"
#include "runtime/membership/node_kinds.hpp"
#include "runtime/membership/repair.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <vector>

namespace quorate::membership {

namespace {

proposal make_policy_proposal(lifecycle_event event, std::vector<node_id> subjects,
                              std::string reason) {
  proposal proposed;
  proposed.event = event;
  proposed.initiated_by = initiator::policy;
  proposed.target_nodes = std::move(subjects);
  proposed.reason = std::move(reason);
  return proposed;
}

/// Proposes to demote members beyond the target count. Picks unresponsive members first, then
/// members of the zone with the most voters, highest id first. Never picks the leader.
std::optional<proposal> propose_demoting_surplus(const nodes_config& config,
                                                 const observations& observed) {
  const auto members = config.members().size();
  const auto target = config.policy().target_members;
  if (members <= target)
    return std::nullopt;
  std::vector<node_id> order(config.members().rbegin(), config.members().rend());
  if (!mutated(mutant::leader_released))
    order.erase(std::remove(order.begin(), order.end(), observed.leader()), order.end());
  order = sort_for_demotion(config, observed, std::move(order));
  // Demote two surplus members in one change, so that the member count doesn't become even in
  // between.
  const auto count = std::min<std::size_t>({members - target, 2, order.size()});
  if (count == 0)
    return std::nullopt;
  // Prefer to demote in-memory voters, provided that a live quorum remains. A durable voter is
  // worth keeping even while it is down, because it may return with its data.
  auto keeping_disks = order;
  std::stable_partition(keeping_disks.begin(), keeping_disks.end(), [&](node_id id) {
    return config.find(id)->lost || !is_durable(config, id);
  });
  auto remaining = config.members();
  for (std::size_t i = 0; i < count; ++i)
    remaining.erase(keeping_disks[i]);
  if (has_durable_member(config)
      && count_ready_voters(remaining, config, observed) > remaining.size() / 2)
    order = std::move(keeping_disks);
  order.resize(count);
  return make_policy_proposal(lifecycle_event::release, std::move(order),
                              "more members than the target");
}

proposal make_replacement_proposal(node_id member, node_id learner, std::string reason) {
  auto proposed = make_policy_proposal(lifecycle_event::replace, {member}, std::move(reason));
  proposed.replacement_learners = {learner};
  proposed.replaced_member_state = replaced_fate::auto_join;
  return proposed;
}

/// Replaces lost voters first, then departing voters, dead voters, voters that don't keep up, and
/// voters of a zone that has too many.
std::optional<proposal> propose_member_replacement(const nodes_config& config,
                                                   const observations& observed,
                                                   const std::vector<node_id>& ready) {
  const auto& policy = config.policy();
  if (ready.empty() || policy.replace_after_ms == 0)
    return std::nullopt;
  const auto is_allowed = [&](node_id member, node_id learner) {
    return may_replace_member(config, member, learner)
           && (is_within_eviction_budget(config, observed, member, learner)
               || mutated(mutant::eviction_budget_unchecked));
  };
  const auto successor_of = [&](node_id member) {
    return sort_for_promotion(config, ready, member).front();
  };
  for (auto id : config.members())
    if (config.find(id)->lost && is_allowed(id, successor_of(id)))
      return make_replacement_proposal(id, successor_of(id), "its disk is lost");
  for (auto id : departing_members(config, observed))
    if (may_replace_member(config, id, successor_of(id)))
      return make_exchange_proposal(config, id, successor_of(id),
                                    observed.is_stopping(id) ? "it is stopping"
                                                             : "it has shut down");
  if (observed.leadership_age_ms() < policy.leader_settle_ms
      && !mutated(mutant::unsettled_leader_replaces))
    return std::nullopt;
  for (auto id : config.members()) {
    const auto silent_ms = observed.ms_since_last_contact(id);
    const bool waited = silent_ms >= policy.replace_after_ms
                        || mutated(mutant::silence_not_waited_for);
    if (observed.is_unresponsive(id) && waited && is_allowed(id, successor_of(id)))
      return make_replacement_proposal(id, successor_of(id),
                                       "silent for " + std::to_string(silent_ms) + " ms");
  }
  for (auto id : config.members())
    if (const auto behind_ms = observed.behind_for_ms(id);
        behind_ms >= policy.replace_after_ms && is_allowed(id, successor_of(id)))
      return make_replacement_proposal(id, successor_of(id),
                                       "behind for " + std::to_string(*behind_ms) + " ms");
  for (const auto learner : ready)
    if (const auto voter = voter_in_overfull_zone(config, observed, learner);
        voter && is_allowed(voter, learner))
      return make_exchange_proposal(config, voter, learner, "its zone has too many voters");
  return std::nullopt;
}

/// Returns whether adding one member would make the member count odd or equal to the target.
bool may_promote_single_learner(const nodes_config& config) {
  const auto members = config.members().size() + 1;
  return members % 2 == 1 || members == config.policy().target_members;
}

/// Promotes one learner if that makes the count odd, and otherwise a pair. A single learner waits
/// up to `pairing_wait_ms` for a second.
std::optional<proposal> propose_promotion(const nodes_config& config,
                                          const observations& observed) {
  const auto ready = vacancy_candidates(config, observed);
  const auto members = config.members().size();
  const auto target = config.policy().target_members;
  if (ready.empty() || (members >= target && !mutated(mutant::target_exceeded)))
    return std::nullopt;
  if (may_promote_single_learner(config))
    return make_policy_proposal(lifecycle_event::promote, {ready.front()}, "caught up");
  if (ready.size() >= 2)
    return make_policy_proposal(lifecycle_event::promote, {ready[0], ready[1]},
                                "caught up, as a pair");
  if (!waits_for_second_learner(config, observed, ready))
    return make_policy_proposal(lifecycle_event::promote, {ready.front()},
                                "caught up; no second in time");
  return std::nullopt;
}

std::optional<proposal> propose_dropping_learner(const nodes_config& config,
                                                 const observations& observed) {
  const auto timeout_ms = config.policy().transition_timeout_ms;
  for (auto id : config.learners()) {
    const bool silent = observed.is_unresponsive(id)
                        && observed.ms_since_last_contact(id) >= timeout_ms;
    if (silent || observed.stalled_for_ms(id) >= timeout_ms)
      return make_policy_proposal(lifecycle_event::give_up, {id},
                                  silent ? "unreachable" : "behind without progress");
  }
  const auto displaced = learner_to_evict(config, observed);
  if (!displaced)
    return std::nullopt;
  auto proposed = make_policy_proposal(lifecycle_event::give_up, {displaced},
                                       learner_eviction_reason(config, observed));
  proposed.yields_place = observed.has_shut_down(displaced)
                          || (observed.is_live(displaced)
                              && !is_faulty_learner(observed, displaced));
  return proposed;
}

/// Returns whether the node is waiting to become a learner. Relies on the node's row, not on the
/// node's own report; otherwise a parked node with a stale view would rejoin.
bool awaits_admission(const node_record& row, const node_observation& node) {
  if (row.state == node_state::standby)
    return node.wants_join && mutated(mutant::trust_the_joiner);
  return position_of(row) == position::auto_join_outsider && !row.lost
         && node.known_config_version >= row.since;
}

/// Returns whether the outsider could replace a voter of a zone that has too many voters. Returns
/// false for a node that has repeatedly failed to catch up, so that it doesn't keep occupying a
/// learner slot.
bool would_improve_zone_balance(const nodes_config& config, const observations& observed,
                                const node_record& row) {
  constexpr std::uint32_t give_ups_max = 3;
  return row.give_ups < give_ups_max && voter_in_overfull_zone(config, observed, row.id);
}

/// Returns the stable outsider to admit as the next learner, or null. Prefers, in this order:
/// durable nodes, nodes that improve the zone balance, the fewest failed attempts to catch up, the
/// fewest live replicas in the node's zone, and the lowest id.
const node_record* pick_next_learner(const nodes_config& config, const observations& observed) {
  const auto level = config.feature_level();
  const auto stabilization_ms = required_stabilization_ms(config, observed);
  std::set<node_id> live_replicas;
  for (const auto* ids : {&config.members(), &config.learners()})
    for (const auto id : *ids)
      if (!config.find(id)->lost && !observed.is_presumed_dead(id))
        live_replicas.insert(id);
  const auto rank = [&](const node_record& row) {
    return std::tuple{!is_durable(config, row.id),
                      !would_improve_zone_balance(config, observed, row), row.give_ups,
                      count_in_same_zone(config, live_replicas, row.id)};
  };
  const node_record* best = nullptr;
  decltype(rank(*best)) best_rank;
  for (const auto& [id, row] : config.rows()) {
    const auto* node = observed.find(id);
    if (node == nullptr || !awaits_admission(row, *node) || node->has_full_disk
        || !observed.has_recent_contact(id) || observed.healthy_for_ms(id) < stabilization_ms
        || observed.is_stopping(id)
        || !has_memory_for_learner(config, observed, id, initiator::policy)
        || (row.versions.kind == node_kind::worker && !mutated(mutant::worker_admitted))
        || (row.versions.feature_level < level && !mutated(mutant::feature_level_unchecked)))
      continue;
    if (const auto row_rank = rank(row); best == nullptr || row_rank < best_rank) {
      best = &row;
      best_rank = row_rank;
    }
  }
  return best;
}

/// Returns a dead learner whose place a waiting node should get: immediately if a vote is missing,
/// and otherwise after `replace_after_ms`, so that a restart costs no transfer of the data.
node_id dead_learner_blocking_admission(const nodes_config& config, const observations& observed) {
  const auto& policy = config.policy();
  const auto& learners = config.learners();
  const auto dead = std::find_if(learners.begin(), learners.end(), [&](node_id id) {
    return observed.is_presumed_dead(id)
           && (count_live_voters(config.members(), config, observed) < policy.target_members
               || (policy.replace_after_ms != 0
                   && observed.absent_for_ms(id) >= policy.replace_after_ms));
  });
  if (dead == learners.end() || has_room_for_learner(config))
    return {};
  return pick_next_learner(config, observed) != nullptr ? *dead : node_id{};
}

node_id learner_blocking_handover(const nodes_config& config, const observations& observed) {
  const auto useless = learner_useless_for_handover(config, observed);
  return useless && !has_room_for_learner(config) && pick_next_learner(config, observed) != nullptr
           ? useless
           : node_id{};
}

/// Returns whether an operator's `replace` has admitted the learner, and may be about to promote
/// it.
bool is_reserved_by_operator(const nodes_config& config, const observations& observed,
                             node_id learner) {
  return config.find(learner)->by == initiator::operator_ && observed.is_live(learner)
         && observed.caught_up_for_ms(learner) < observed.liveness_window_ms();
}

node_id learner_costing_memory(const nodes_config& config, const observations& observed) {
  for (const auto id : config.learners())
    if (should_release_for_memory(config, observed, id) && may_displace(config, observed, id))
      return id;
  return {};
}

node_id learner_blocking_durable_node(const nodes_config& config, const observations& observed) {
  const auto& learners = config.learners();
  const auto in_memory = std::find_if(learners.rbegin(), learners.rend(), [&](node_id id) {
    return !is_durable(config, id) && may_displace(config, observed, id);
  });
  if (in_memory == learners.rend() || has_room_for_learner(config) || !has_durable_member(config))
    return {};
  const auto* next = pick_next_learner(config, observed);
  return next != nullptr && is_durable(config, next->id) ? *in_memory : node_id{};
}

node_id learner_blocking_zone_balance(const nodes_config& config, const observations& observed) {
  if (config.labels_of(observed.leader()).zone.empty() || has_room_for_learner(config)
      || config.policy().warm_spares == 0)
    return {};
  node_id spare{};
  for (const auto id : config.learners()) {
    if (!may_displace(config, observed, id))
      continue;
    if (voter_in_overfull_zone(config, observed, id))
      return {}; // An existing learner can already improve the zone balance.
    spare = id;
  }
  const auto* next = spare ? pick_next_learner(config, observed) : nullptr;
  const bool displaces = next != nullptr && would_improve_zone_balance(config, observed, *next)
                         && may_replace_member(config, spare, next->id);
  return displaces ? spare : node_id{};
}

std::optional<proposal> propose_admitting_learner(const nodes_config& config,
                                                  const observations& observed) {
  if (!has_room_for_learner(config) && !mutated(mutant::room_unchecked))
    return std::nullopt;
  const auto* next = pick_next_learner(config, observed);
  if (next == nullptr)
    return std::nullopt;
  return make_policy_proposal(lifecycle_event::admit, {next->id}, "there is room");
}

/// Removes long-absent outsiders in one batch. They hold no data, and rejoin automatically if they
/// return. Parked nodes stay, because an operator parked them.
std::optional<proposal> propose_outsider_expiry(const nodes_config& config,
                                                const observations& observed) {
  // Workers have the shortest expiry timeout.
  const auto after_ms = worker_expiry_ms(config.policy());
  const auto level = config.feature_level();
  if (observed.leadership_age_ms() < after_ms)
    return std::nullopt;
  std::vector<node_id> expired;
  auto shortest_ms = outsider_expiry_ms(config.policy());
  for (const auto& [id, row] : config.rows()) {
    if (expired.size() == limits::registrations_per_entry_max)
      break;
    if (position_of(row) == position::auto_join_outsider && may_expire(row.versions, level)
        && std::min(observed.absent_for_ms(id), observed.leadership_age_ms())
             >= outsider_expiry_ms(config.policy(), &row)
        && observed.is_presumed_dead(id)) {
      expired.push_back(id);
      shortest_ms = std::min(shortest_ms, outsider_expiry_ms(config.policy(), &row));
    }
  }
  if (expired.empty())
    return std::nullopt;
  return make_policy_proposal(lifecycle_event::remove, std::move(expired),
                              "silent for " + std::to_string(shortest_ms) + " ms");
}

} // namespace

proposal make_exchange_proposal(const nodes_config& config, node_id member, node_id learner,
                                std::string reason) {
  auto proposed = make_replacement_proposal(member, learner, std::move(reason));
  proposed.keeps_log = config.feature_level() >= handover_feature_level;
  return proposed;
}

std::string_view why_unfit_to_vote(const observations& observed, node_id learner) {
  if (observed.is_stopping(learner))
    return "it is stopping";
  if (is_faulty_learner(observed, learner))
    return "its disk is full or slow, or its log has stalled or diverged";
  return {};
}

std::vector<node_id> promotion_candidates(const nodes_config& config,
                                          const observations& observed) {
  std::vector<node_id> ready;
  for (auto id : config.learners())
    if (observed.is_caught_up(id) && !observed.needs_manual_promotion(id)
        && why_unfit_to_vote(observed, id).empty())
      ready.push_back(id);
  std::stable_sort(ready.begin(), ready.end(), [&observed](node_id a, node_id b) {
    return observed.caught_up_for_ms(a) > observed.caught_up_for_ms(b);
  });
  return sort_for_promotion(config, std::move(ready));
}

std::vector<node_id> vacancy_candidates(const nodes_config& config, const observations& observed) {
  auto ready = promotion_candidates(config, observed);
  ready.erase(std::remove_if(ready.begin(), ready.end(),
                             [&](node_id id) { return !may_fill_voter_vacancy(config, id); }),
              ready.end());
  return ready;
}

bool is_within_eviction_budget(const nodes_config& config, const observations& observed,
                               node_id member, node_id learner) {
  if (remaining_eviction_budget(config, observed) > 0)
    return true;
  const bool is_exempt = config.find(member)->lost
                           ? !mutated(mutant::lost_vote_waits_for_budget)
                           : !spends_eviction_budget(config, member, learner);
  return is_exempt && config.policy().eviction_budget != 0;
}

bool may_displace(const nodes_config& config, const observations& observed, node_id learner) {
  return !observed.needs_manual_promotion(learner)
         && !is_reserved_by_operator(config, observed, learner);
}

node_id learner_to_evict(const nodes_config& config, const observations& observed) {
  if (const auto costly = learner_costing_memory(config, observed))
    return costly;
  if (const auto useless = learner_blocking_handover(config, observed))
    return useless;
  if (const auto dead = dead_learner_blocking_admission(config, observed))
    return dead;
  const auto in_memory = learner_blocking_durable_node(config, observed);
  return in_memory ? in_memory : learner_blocking_zone_balance(config, observed);
}

std::string learner_eviction_reason(const nodes_config& config, const observations& observed) {
  if (learner_costing_memory(config, observed))
    return "it makes the data count twice against the memory limit";
  if (learner_blocking_handover(config, observed))
    return "it can't take the vote of a stopping member, and another node can";
  if (dead_learner_blocking_admission(config, observed))
    return "it is unreachable, and a live node needs its place";
  return learner_blocking_durable_node(config, observed) ? "a durable node needs its place"
                                                         : "a node of another zone needs its place";
}

std::uint64_t worker_expiry_ms(const membership_policy& policy) {
  constexpr std::uint64_t worker_timeout_ms = 10'000;
  return std::min(worker_timeout_ms, outsider_expiry_ms(policy));
}

std::uint64_t outsider_expiry_ms(const membership_policy& policy, const node_record* row) {
  return row != nullptr && row->versions.kind == node_kind::worker ? worker_expiry_ms(policy)
                                                                   : outsider_expiry_ms(policy);
}

bool waits_for_second_learner(const nodes_config& config, const observations& observed,
                              const std::vector<node_id>& ready) {
  return ready.size() == 1 && !may_promote_single_learner(config)
         && observed.caught_up_for_ms(ready.front()) < config.policy().pairing_wait_ms;
}

std::optional<proposal> next_transition(const nodes_config& config, const observations& observed) {
  QUORATE_CHECK(!config.is_joint(), "version", config.version().value);
  if (remaining_pause_ms(config, observed) != 0 && !mutated(mutant::pause_ignored))
    return std::nullopt;
  if (auto proposed = propose_demoting_surplus(config, observed))
    return proposed;
  const auto ready = promotion_candidates(config, observed);
  if (auto proposed = propose_member_replacement(config, observed, ready))
    return proposed;
  if (auto proposed = propose_promotion(config, observed))
    return proposed;
  if (auto proposed = propose_dropping_learner(config, observed))
    return proposed;
  if (auto proposed = propose_admitting_learner(config, observed))
    return proposed;
  return propose_outsider_expiry(config, observed);
}

} // namespace quorate::membership
