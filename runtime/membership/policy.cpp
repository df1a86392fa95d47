#include "runtime/membership/policy.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/node_kinds.hpp"

#include <algorithm>
#include <vector>

namespace quorate::membership {

namespace {

proposal by_policy(lifecycle_event event, std::vector<node_id> subjects, std::string why) {
  proposal want;
  want.event = event;
  want.by = initiator::policy;
  want.subjects = std::move(subjects);
  want.why = std::move(why);
  return want;
}

/// Releases dead members first, then those with the highest ids, and never the leader.
std::optional<proposal> release(const nodes_config& config, const observations& seen) {
  const auto members = config.members().size();
  const auto target = config.policy().target_members;
  if (members <= target)
    return std::nullopt;
  std::vector<node_id> order(config.members().rbegin(), config.members().rend());
  if (!mutated(mutant::leader_released))
    order.erase(std::remove(order.begin(), order.end(), seen.leader()), order.end());
  std::stable_partition(order.begin(), order.end(), [&](node_id id) { return seen.silent(id); });
  // If there are two too many, both go at once: that skips the even count between.
  const auto count = std::min<std::size_t>({members - target, 2, order.size()});
  if (count == 0)
    return std::nullopt;
  // In-memory voters go before durable ones that may return, if a live quorum remains.
  auto keeping_disks = order;
  std::stable_partition(keeping_disks.begin(), keeping_disks.end(), [&](node_id id) {
    return config.find(id)->lost || !is_durable(config, id);
  });
  auto remaining = config.members();
  for (std::size_t i = 0; i < count; ++i)
    remaining.erase(keeping_disks[i]);
  if (has_durable_member(config) && live_among(remaining, config, seen) > remaining.size() / 2)
    order = std::move(keeping_disks);
  order.resize(count);
  return by_policy(lifecycle_event::release, std::move(order), "more members than the target");
}

std::optional<proposal> replace(const nodes_config& config, const observations& seen,
                                const std::vector<node_id>& ready) {
  const auto& policy = config.policy();
  const bool settled = seen.settled_ms() >= policy.leader_settle_ms
                       || mutated(mutant::unsettled_leader_replaces);
  const bool affordable = budget_left(config, seen) > 0
                          || mutated(mutant::eviction_budget_unchecked);
  if (ready.empty() || policy.replace_after_ms == 0 || !settled || !affordable)
    return std::nullopt;
  for (auto id : config.members()) {
    const bool lost = config.find(id)->lost;
    const bool waited = seen.silent_ms(id) >= policy.replace_after_ms
                        || mutated(mutant::silence_not_waited_for);
    // `ready` starts with the durable learners.
    if ((!lost && (!seen.silent(id) || !waited)) || !may_replace(config, id, ready.front()))
      continue;
    auto want = by_policy(lifecycle_event::replace, {id},
                          lost ? "its disk is lost"
                               : "silent for " + std::to_string(seen.silent_ms(id)) + " ms");
    want.incoming = {ready.front()};
    want.fate = replaced_fate::auto_join;
    return want;
  }
  return std::nullopt;
}

/// One more member would make an odd count, or reach the target.
bool may_come_alone(const nodes_config& config) {
  const auto members = config.members().size() + 1;
  return members % 2 == 1 || members == config.policy().target_members;
}

/// Promotes one learner if that makes an odd count; else a pair, for which a lone one waits a
/// while.
std::optional<proposal> promote(const nodes_config& config, const observations& seen,
                                std::vector<node_id> ready) {
  ready.erase(std::remove_if(ready.begin(), ready.end(),
                             [&](node_id id) { return !may_fill_free_place(config, id); }),
              ready.end());
  const auto members = config.members().size();
  const auto target = config.policy().target_members;
  if (ready.empty() || (members >= target && !mutated(mutant::target_exceeded)))
    return std::nullopt;
  if (may_come_alone(config))
    return by_policy(lifecycle_event::promote, {ready.front()}, "caught up");
  if (ready.size() >= 2)
    return by_policy(lifecycle_event::promote, {ready[0], ready[1]}, "caught up, as a pair");
  if (!waits_for_a_second(config, seen, ready))
    return by_policy(lifecycle_event::promote, {ready.front()}, "caught up; no second in time");
  return std::nullopt;
}

std::optional<proposal> give_up(const nodes_config& config, const observations& seen) {
  const auto timeout_ms = config.policy().transition_timeout_ms;
  for (auto id : config.learners()) {
    const bool silent = seen.silent(id) && seen.silent_ms(id) >= timeout_ms;
    if (silent || seen.stuck_ms(id) >= timeout_ms)
      return by_policy(lifecycle_event::give_up, {id},
                       silent ? "unreachable" : "behind without progress");
  }
  if (const auto displaced = displaced_learner(config, seen))
    return by_policy(lifecycle_event::give_up, {displaced}, "a durable node needs its place");
  return std::nullopt;
}

/// Judges by the node's own record, never by what it says of itself: a parked node with an old view
/// would come back.
bool waits_for_its_turn(const node_record& row, const observation& node) {
  if (row.state == node_state::standby)
    return node.wants_join && mutated(mutant::trust_the_joiner);
  return position_of(row) == position::auto_join_outsider && !row.lost && node.known >= row.since;
}

/// Of the stable outsiders: a durable one, then the one that was given up least often, then the one
/// with the lowest id. Null if there is none.
const node_record* next_learner(const nodes_config& config, const observations& seen) {
  const auto level = config.feature_level();
  const auto rank = [&](const node_record& row) {
    return std::pair{!is_durable(config, row.id), row.give_ups};
  };
  const node_record* best = nullptr;
  for (const auto& [id, row] : config.rows()) {
    const auto* node = seen.find(id);
    if (node == nullptr || !waits_for_its_turn(row, *node) || !seen.heard_lately(id)
        || seen.healthy_ms(id) < config.policy().stabilization_ms
        || (row.versions.kind == node_kind::worker && !mutated(mutant::worker_admitted))
        || (row.versions.feature_level < level && !mutated(mutant::feature_level_unchecked)))
      continue;
    if (best == nullptr || rank(row) < rank(*best))
      best = &row;
  }
  return best;
}

bool has_room_for_learner(const nodes_config& config) {
  const auto& policy = config.policy();
  return config.members().size() + config.learners().size()
         < policy.target_members + policy.warm_spares;
}

std::optional<proposal> admit(const nodes_config& config, const observations& seen) {
  if (!has_room_for_learner(config) && !mutated(mutant::room_unchecked))
    return std::nullopt;
  const auto* next = next_learner(config, seen);
  if (next == nullptr)
    return std::nullopt;
  return by_policy(lifecycle_event::admit, {next->id}, "there is room");
}

/// Removes the outsiders that are gone for good, all together. They have no data, and one that
/// comes back joins again by itself; whoever is parked stays, because an operator has said so.
std::optional<proposal> forget(const nodes_config& config, const observations& seen) {
  const auto after_ms = forget_worker_after_ms(config.policy()); // The earliest for any node.
  const auto level = config.feature_level();
  if (level < forgetting_level || seen.settled_ms() < after_ms)
    return std::nullopt;
  std::vector<node_id> gone;
  auto shortest_ms = forget_after_ms(config.policy());
  for (const auto& [id, row] : config.rows()) {
    if (gone.size() == limits::registrations_per_entry_max)
      break;
    if (position_of(row) == position::auto_join_outsider && row.versions.feature_level >= level
        && std::min(seen.absent_ms(id), seen.settled_ms()) >= forget_after_ms(config.policy(), &row)
        && seen.gone(id)) {
      gone.push_back(id);
      shortest_ms = std::min(shortest_ms, forget_after_ms(config.policy(), &row));
    }
  }
  if (gone.empty())
    return std::nullopt;
  return by_policy(lifecycle_event::remove, std::move(gone),
                   "silent for " + std::to_string(shortest_ms) + " ms");
}

} // namespace

std::vector<node_id> candidates(const nodes_config& config, const observations& seen) {
  std::vector<node_id> ready;
  for (auto id : config.learners())
    if (seen.caught_up(id))
      ready.push_back(id);
  std::stable_sort(ready.begin(), ready.end(), [&seen](node_id a, node_id b) {
    return seen.caught_up_ms(a) > seen.caught_up_ms(b);
  });
  std::stable_partition(ready.begin(), ready.end(),
                        [&](node_id id) { return is_durable(config, id); });
  return ready;
}

node_id displaced_learner(const nodes_config& config, const observations& seen) {
  const auto& learners = config.learners();
  const auto in_memory = std::find_if(learners.rbegin(), learners.rend(),
                                      [&](node_id id) { return !is_durable(config, id); });
  if (in_memory == learners.rend() || has_room_for_learner(config) || !has_durable_member(config))
    return {};
  const auto* next = next_learner(config, seen);
  return next != nullptr && is_durable(config, next->id) ? *in_memory : node_id{};
}

std::uint64_t forget_worker_after_ms(const membership_policy& policy) {
  constexpr std::uint64_t worker_timeout_ms = 10'000;
  return std::min(worker_timeout_ms, forget_after_ms(policy));
}

std::uint64_t forget_after_ms(const membership_policy& policy, const node_record* row) {
  return row != nullptr && row->versions.kind == node_kind::worker ? forget_worker_after_ms(policy)
                                                                   : forget_after_ms(policy);
}

bool waits_for_a_second(const nodes_config& config, const observations& seen,
                        const std::vector<node_id>& ready) {
  return ready.size() == 1 && !may_come_alone(config)
         && seen.caught_up_ms(ready.front()) < config.policy().pairing_wait_ms;
}

std::optional<proposal> next_transition(const nodes_config& config, const observations& seen) {
  QUORATE_CHECK(!config.joint(), "version", config.version().value);
  if (paused_ms(config, seen) != 0 && !mutated(mutant::pause_ignored))
    return std::nullopt;
  if (auto want = release(config, seen))
    return want;
  const auto ready = candidates(config, seen);
  if (auto want = replace(config, seen, ready))
    return want;
  if (auto want = promote(config, seen, ready))
    return want;
  if (auto want = give_up(config, seen))
    return want;
  if (auto want = admit(config, seen))
    return want;
  return forget(config, seen);
}

} // namespace quorate::membership
