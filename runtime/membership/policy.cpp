#include "runtime/membership/policy.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/node_kinds.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>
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
      && count_live_voters(remaining, config, observed) > remaining.size() / 2)
    order = std::move(keeping_disks);
  order.resize(count);
  return make_policy_proposal(lifecycle_event::release, std::move(order),
                              "more members than the target");
}

std::optional<proposal> propose_member_replacement(const nodes_config& config,
                                                   const observations& observed,
                                                   const std::vector<node_id>& ready) {
  const auto& policy = config.policy();
  const bool settled = observed.leadership_age_ms() >= policy.leader_settle_ms
                       || mutated(mutant::unsettled_leader_replaces);
  const bool affordable = remaining_eviction_budget(config, observed) > 0
                          || mutated(mutant::eviction_budget_unchecked);
  if (ready.empty() || policy.replace_after_ms == 0 || !settled || !affordable)
    return std::nullopt;
  for (auto id : config.members()) {
    const bool lost = config.find(id)->lost;
    const bool waited = observed.ms_since_last_contact(id) >= policy.replace_after_ms
                        || mutated(mutant::silence_not_waited_for);
    // Checking the first learner suffices, because `ready` lists durable learners first.
    if ((!lost && (!observed.is_unresponsive(id) || !waited))
        || !may_replace_member(config, id, ready.front()))
      continue;
    auto proposed = make_policy_proposal(
      lifecycle_event::replace, {id},
      lost ? "its disk is lost"
           : "silent for " + std::to_string(observed.ms_since_last_contact(id)) + " ms");
    proposed.replacement_learners = {sort_for_promotion(config, ready, id).front()};
    proposed.replaced_member_state = replaced_fate::auto_join;
    return proposed;
  }
  for (const auto learner : ready)
    if (const auto voter = voter_in_overfull_zone(config, observed, learner)) {
      auto proposed = make_policy_proposal(lifecycle_event::replace, {voter},
                                           "its zone has too many voters");
      proposed.replacement_learners = {learner};
      proposed.replaced_member_state = replaced_fate::auto_join;
      return proposed;
    }
  return std::nullopt;
}

/// Returns whether adding one member would make the member count odd or equal to the target.
bool may_promote_single_learner(const nodes_config& config) {
  const auto members = config.members().size() + 1;
  return members % 2 == 1 || members == config.policy().target_members;
}

/// Promotes one learner if that makes the count odd, and otherwise a pair. A single learner waits
/// up to `pairing_wait_ms` for a second.
std::optional<proposal> propose_promotion(const nodes_config& config, const observations& observed,
                                          std::vector<node_id> ready) {
  ready.erase(std::remove_if(ready.begin(), ready.end(),
                             [&](node_id id) { return !may_fill_voter_vacancy(config, id); }),
              ready.end());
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
  if (const auto displaced = learner_to_evict(config, observed))
    return make_policy_proposal(lifecycle_event::give_up, {displaced},
                                learner_eviction_reason(config, observed));
  return std::nullopt;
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
/// fewest replicas in the node's zone, and the lowest id.
const node_record* pick_next_learner(const nodes_config& config, const observations& observed) {
  const auto level = config.feature_level();
  const auto rank = [&](const node_record& row) {
    return std::tuple{!is_durable(config, row.id),
                      !would_improve_zone_balance(config, observed, row), row.give_ups,
                      count_in_same_zone(config, config.members(), row.id)
                        + count_in_same_zone(config, config.learners(), row.id)};
  };
  const node_record* best = nullptr;
  decltype(rank(*best)) best_rank;
  for (const auto& [id, row] : config.rows()) {
    const auto* node = observed.find(id);
    if (node == nullptr || !awaits_admission(row, *node) || !observed.has_recent_contact(id)
        || observed.healthy_for_ms(id) < config.policy().stabilization_ms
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

bool has_room_for_learner(const nodes_config& config) {
  const auto& policy = config.policy();
  return config.members().size() + config.learners().size()
         < policy.target_members + policy.warm_spares;
}

node_id learner_blocking_durable_node(const nodes_config& config, const observations& observed) {
  const auto& learners = config.learners();
  const auto in_memory = std::find_if(learners.rbegin(), learners.rend(), [&](node_id id) {
    return !is_durable(config, id) && !observed.needs_manual_promotion(id);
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
    if (observed.needs_manual_promotion(id))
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
  if (level < outsider_expiry_feature_level || observed.leadership_age_ms() < after_ms)
    return std::nullopt;
  std::vector<node_id> expired;
  auto shortest_ms = outsider_expiry_ms(config.policy());
  for (const auto& [id, row] : config.rows()) {
    if (expired.size() == limits::registrations_per_entry_max)
      break;
    if (position_of(row) == position::auto_join_outsider && row.versions.feature_level >= level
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

std::vector<node_id> promotion_candidates(const nodes_config& config,
                                          const observations& observed) {
  std::vector<node_id> ready;
  for (auto id : config.learners())
    if (observed.is_caught_up(id) && !observed.needs_manual_promotion(id))
      ready.push_back(id);
  std::stable_sort(ready.begin(), ready.end(), [&observed](node_id a, node_id b) {
    return observed.caught_up_for_ms(a) > observed.caught_up_for_ms(b);
  });
  return sort_for_promotion(config, std::move(ready));
}

node_id learner_to_evict(const nodes_config& config, const observations& observed) {
  const auto in_memory = learner_blocking_durable_node(config, observed);
  return in_memory ? in_memory : learner_blocking_zone_balance(config, observed);
}

std::string learner_eviction_reason(const nodes_config& config, const observations& observed) {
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
  if (auto proposed = propose_promotion(config, observed, ready))
    return proposed;
  if (auto proposed = propose_dropping_learner(config, observed))
    return proposed;
  if (auto proposed = propose_admitting_learner(config, observed))
    return proposed;
  return propose_outsider_expiry(config, observed);
}

} // namespace quorate::membership
