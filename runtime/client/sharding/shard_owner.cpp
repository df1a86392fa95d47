#include "runtime/client/sharding/shard_owner.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// How long a shard isn't claimed again after its callback failed.
constexpr std::uint64_t failure_cooldown_ms = 10'000;
/// A drain is normally published with the first release. If the callbacks take longer than this, it
/// is published separately, so that no more shards are assigned.
constexpr std::uint64_t drain_publish_delay_ms = 10;

} // namespace

shard_owner::shard_owner(shard_options options, std::string process)
  : options_(std::move(options)),
    keys_(options_.name),
    process_(std::move(process)) {
  // nop
}

kv::key_range shard_owner::assigned_keys() const {
  return kv::prefix_range(keys_.assigned(process_));
}

// -- process state --------------------------------------------------------------------------------

void shard_owner::on_lease(lease_id lease, name_state name, std::uint64_t now_ms) {
  name_state_ = name;
  if (lease == lease_)
    return;
  lease_ = lease;
  joined_ = {};
  is_successor_ = drain_published_ = may_be_member_ = has_diverged_ = false;
  reports_.rewrite_all();
  for (auto& [number, x] : shards_) {
    x.token = {};
    x.claim_in_doubt = x.is_releasing = false;
  }
  reconcile_all(now_ms);
}

/// Applies the whole batch of assignment changes before it re-evaluates any shard, so a shard that
/// is unassigned and reassigned within the batch keeps running.
void shard_owner::on_assigned(const std::vector<client_side::range_cache::change>& updates,
                              revision as_of, std::uint64_t now_ms) {
  std::set<std::uint32_t> changed;
  for (const auto& each : updates) {
    const auto key = keys_.parse(each.key);
    if (!key || key->kind != shard_key_kind::assigned || key->number >= options_.count)
      continue;
    shards_[key->number].update_assignment(each.current.has_value(), as_of);
    changed.insert(key->number);
  }
  for (const auto number : changed)
    reconcile(number, shards_.at(number), now_ms);
}

void shard_owner::set_reachable(const std::string& owner, bool is_reachable) {
  reports_.set(keys_.unreachable(process_, owner),
               is_reachable ? std::nullopt : std::optional{std::string{}});
}

bool shard_owner::should_own(const shard& x) const {
  return x.assigned && joined_ && !is_draining_ && !x.in_cooldown && !x.is_releasing
         && options_.weight > 0;
}

/// Decides from a shard's state whether to claim, start, stop or release it.
void shard_owner::reconcile(std::uint32_t number, shard& entry, std::uint64_t now_ms) {
  const bool has_ended = entry.user == user_state::idle && entry.token == entry.started_token;
  // Start at most once per token.
  const bool wanted = should_own(entry) && !(entry.token && has_ended);
  if (entry.user == user_state::idle && entry.token && wanted)
    start_callback(number, entry, true, now_ms);
  else if (entry.user == user_state::running && (entry.token != entry.started_token || !wanted))
    start_callback(number, entry, false, now_ms);
  const bool is_free_of_user = entry.user == user_state::idle || entry.callback_timed_out
                               || mutated(mutant::shard_free_before_its_end);
  const bool claims = wanted && !entry.token && entry.user == user_state::idle;
  const bool releases = !wanted && lease_ && (entry.token || entry.claim_in_doubt)
                        && is_free_of_user;
  if (claims)
    to_claim_.insert(number);
  else
    to_claim_.erase(number);
  if (releases)
    to_release_.insert(number);
  else
    to_release_.erase(number);
}

void shard_owner::reconcile_all(std::uint64_t now_ms) {
  for (auto& [number, x] : shards_)
    reconcile(number, x, now_ms);
}

// -- user callbacks -------------------------------------------------------------------------------

void shard_owner::start_callback(std::uint32_t number, shard& entry, bool is_start,
                                 std::uint64_t now_ms) {
  entry.user = is_start ? user_state::starting : user_state::stopping;
  if (is_start)
    entry.started_token = entry.token;
  entry.callback_timed_out = false;
  entry.callback_deadline_ms = now_ms + options_.callback_timeout_ms;
  callback_deadlines_.emplace(entry.callback_deadline_ms, number);
  const auto reason = is_start                             ? stop_reason::none
                      : entry.token != entry.started_token ? stop_reason::shard_lost
                      : is_draining_                       ? stop_reason::shutdown
                                                           : stop_reason::rebalance;
  events_.push_back({number, entry.started_token, is_start, reason});
}

std::vector<shard_event> shard_owner::take_events() {
  return std::exchange(events_, {});
}

void shard_owner::on_callback_returned(std::uint32_t number, bool failed, std::uint64_t now_ms) {
  const auto found = shards_.find(number);
  if (found == shards_.end())
    return;
  auto& entry = found->second;
  callback_deadlines_.erase({entry.callback_deadline_ms, number});
  if (failed && !entry.callback_timed_out)
    on_failure(number, entry, now_ms);
  else if (entry.user == user_state::starting && !entry.callback_timed_out)
    breaker_.succeeded();
  entry.callback_timed_out = false;
  entry.user = entry.user == user_state::starting && !failed ? user_state::running
                                                             : user_state::idle;
  reconcile(number, entry, now_ms);
}

/// The shard's callback has thrown or timed out.
void shard_owner::on_failure(std::uint32_t number, shard& failed, std::uint64_t now_ms) {
  if (!std::exchange(failed.in_cooldown, true))
    cooldowns_.emplace(now_ms + failure_cooldown_ms, number);
  if (failed.user == user_state::starting)
    breaker_.failed(number, now_ms);
  if (is_draining_ && (failed.callback_timed_out || failed.user == user_state::stopping))
    has_failed_hand_off_ = true;
}

void shard_owner::report_quota() {
  if (!breaker_.is_open())
    return reports_.set(keys_.quota(process_), std::nullopt);
  std::size_t running = 0;
  std::size_t starting = 0;
  for (const auto& [number, each] : shards_) {
    running += each.user == user_state::running ? 1 : 0;
    starting += each.user == user_state::starting && !each.callback_timed_out ? 1 : 0;
  }
  reports_.set(keys_.quota(process_), std::to_string(breaker_.quota(running, starting)));
}

/// Releases shards whose callback has timed out, and ends expired cooldowns.
void shard_owner::process_timers(std::uint64_t now_ms) {
  breaker_.tick(now_ms);
  if (now_ms >= publish_drain_at_ms_)
    publish_drain_at_ms_ = 0;
  while (!callback_deadlines_.empty() && callback_deadlines_.begin()->first <= now_ms) {
    const auto number = callback_deadlines_.begin()->second;
    callback_deadlines_.erase(callback_deadlines_.begin());
    auto& x = shards_.at(number);
    x.callback_timed_out = true;
    on_failure(number, x, now_ms);
    reconcile(number, x, now_ms);
  }
  while (!cooldowns_.empty() && cooldowns_.begin()->first <= now_ms) {
    const auto number = cooldowns_.begin()->second;
    cooldowns_.erase(cooldowns_.begin());
    auto& entry = shards_.at(number);
    const bool hangs = entry.user == user_state::starting || entry.user == user_state::stopping;
    if (hangs || entry.token || entry.claim_in_doubt)
      cooldowns_.emplace(now_ms + failure_cooldown_ms, number);
    else
      entry.in_cooldown = false;
    reconcile(number, entry, now_ms);
  }
}

void shard_owner::drain(std::uint64_t now_ms) {
  if (!std::exchange(is_draining_, true))
    publish_drain_at_ms_ = now_ms + drain_publish_delay_ms;
  reconcile_all(now_ms);
}

bool shard_owner::has_no_shards() const {
  return std::all_of(shards_.begin(), shards_.end(), [](const auto& x) {
    return x.second.user == user_state::idle && !x.second.token && !x.second.claim_in_doubt;
  });
}

bool shard_owner::is_drained() const {
  return is_draining_ && !joined_ && !may_be_member_ && in_flight_ == step::none && has_no_shards();
}

std::vector<std::uint32_t> shard_owner::stuck_shards() const {
  std::vector<std::uint32_t> out;
  out.reserve(cooldowns_.size());
  for (const auto& [until_ms, number] : cooldowns_)
    out.push_back(number);
  std::sort(out.begin(), out.end());
  return out;
}

} // namespace quorate::sharding
