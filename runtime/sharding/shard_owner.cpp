#include "runtime/sharding/shard_owner.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// Time after a failed callback during which this process doesn't claim that shard again.
constexpr std::uint64_t failure_cooldown_ms = 10'000;
/// A process normally publishes that it is draining in the write that releases its first shard. If
/// the callbacks take longer than this delay, it publishes the drain separately, so that the
/// coordinator stops assigning shards to it.
constexpr std::uint64_t drain_publish_delay_ms = 10;

} // namespace

std::optional<std::uint32_t> count_to_follow(const shard_options& options,
                                             std::string_view recorded) {
  const auto layout = parse_layout(recorded);
  return options.follows_shard_count && layout && layout->hash == options.hash
           ? std::optional{layout->count}
           : std::nullopt;
}

shard_owner::shard_owner(shard_options options, std::string process)
  : options_(std::move(options)),
    keys_(options_.name),
    process_name_(std::move(process)) {
  // nop
}

kv::key_range shard_owner::assignment_key_range() const {
  return kv::prefix_range(keys_.assignments_prefix(process_name_));
}

// -- process state --------------------------------------------------------------------------------

void shard_owner::set_lease(lease_id lease, name_registration_state name, std::uint64_t now_ms) {
  name_state_ = name;
  if (lease == lease_)
    return;
  lease_ = lease;
  join_revision_ = {};
  is_waiting_as_successor_ = drain_published_ = may_be_member_ = has_diverged_from_store_ = false;
  fault_reports_.mark_all_dirty();
  for (auto& [number, x] : shards_) {
    if (is_draining_ && x.token && x.run_state == shard_run_state::stopping)
      has_failed_hand_off_ = true; // The callback's remaining fenced writes fail.
    x.token = {};
    x.claim_in_doubt = x.is_releasing = false;
  }
  reconcile_all_shards(now_ms);
}

/// Applies the whole batch of assignment changes before it re-evaluates any shard, so a shard that
/// is unassigned and reassigned within the batch keeps running.
void shard_owner::on_assignments_changed(
  const std::vector<client_side::range_cache::change>& updates, revision as_of,
  std::uint64_t now_ms) {
  std::set<std::uint32_t> changed;
  for (const auto& each : updates) {
    const auto key = keys_.parse(each.key);
    if (!key || key->kind != shard_key_kind::assignment
        || key->shard_number >= options_.shard_count)
      continue;
    shards_[key->shard_number].update_assignment(each.current.has_value(), as_of);
    changed.insert(key->shard_number);
  }
  for (const auto number : changed)
    reconcile_shard(number, shards_.at(number), now_ms);
}

void shard_owner::set_route(const std::string& owner, route_kind route) {
  const std::string value{route == route_kind::relayed ? relayed_report_value : ""};
  fault_reports_.set(keys_.unreachable_report_key(process_name_, owner),
                     route == route_kind::direct ? std::nullopt : std::optional{value});
}

bool shard_owner::should_own(const shard& x) const {
  return x.is_assigned && join_revision_ && !is_draining_ && !x.in_cooldown && !x.is_releasing
         && options_.weight > 0;
}

/// Decides from a shard's state whether to claim, start, stop or release it.
void shard_owner::reconcile_shard(std::uint32_t number, shard& entry, std::uint64_t now_ms) {
  const bool has_ended = entry.run_state == shard_run_state::idle
                         && entry.token == entry.token_at_start;
  // A shard that has stopped never restarts under the same fencing token; it must be released
  // first.
  const bool wanted = should_own(entry) && !(entry.token && has_ended);
  if (entry.run_state == shard_run_state::idle && entry.token && wanted)
    start_callback(number, entry, true, now_ms);
  else if (entry.run_state == shard_run_state::running
           && (entry.token != entry.token_at_start || !wanted))
    start_callback(number, entry, false, now_ms);
  const bool is_free_of_user = entry.run_state == shard_run_state::idle || entry.callback_timed_out
                               || mutated(mutant::shard_free_before_its_end);
  const bool claims = wanted && !entry.token && entry.run_state == shard_run_state::idle;
  const bool releases = !wanted && lease_ && (entry.token || entry.claim_in_doubt)
                        && is_free_of_user;
  if (claims)
    shards_to_claim_.insert(number);
  else
    shards_to_claim_.erase(number);
  if (releases)
    shards_to_release_.insert(number);
  else
    shards_to_release_.erase(number);
}

void shard_owner::reconcile_all_shards(std::uint64_t now_ms) {
  for (auto& [number, x] : shards_)
    reconcile_shard(number, x, now_ms);
}

// -- user callbacks -------------------------------------------------------------------------------

void shard_owner::start_callback(std::uint32_t number, shard& entry, bool is_start,
                                 std::uint64_t now_ms) {
  // `on_begin` and `on_end` alternate, and each `on_begin` has a new fencing token.
  QUORATE_DEBUG_CHECK(
    entry.run_state == (is_start ? shard_run_state::idle : shard_run_state::running), number);
  QUORATE_DEBUG_CHECK(!is_start || (entry.token && entry.token != entry.token_at_start), number);
  entry.run_state = is_start ? shard_run_state::starting : shard_run_state::stopping;
  if (is_start)
    entry.token_at_start = entry.token;
  entry.callback_timed_out = false;
  restart_callback_timeout(number, entry, now_ms);
  const auto reason = is_start                              ? stop_reason::none
                      : entry.token != entry.token_at_start ? stop_reason::shard_lost
                      : is_draining_                        ? stop_reason::shutdown
                                                            : stop_reason::rebalance;
  events_.push_back({number, entry.token_at_start, is_start, reason});
}

void shard_owner::restart_callback_timeout(std::uint32_t number, shard& entry,
                                           std::uint64_t now_ms) {
  callback_deadlines_.erase({entry.callback_deadline_ms, number});
  entry.callback_deadline_ms = now_ms + options_.callback_timeout_ms;
  callback_deadlines_.emplace(entry.callback_deadline_ms, number);
}

void shard_owner::extend_hand_off(std::uint64_t now_ms) {
  for (auto& [number, entry] : shards_)
    if (entry.run_state == shard_run_state::stopping && !entry.callback_timed_out)
      restart_callback_timeout(number, entry, now_ms);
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
    on_callback_failure(number, entry, now_ms);
  else if (entry.run_state == shard_run_state::starting && !entry.callback_timed_out)
    circuit_breaker_.record_success();
  entry.callback_timed_out = false;
  entry.run_state = entry.run_state == shard_run_state::starting && !failed
                      ? shard_run_state::running
                      : shard_run_state::idle;
  reconcile_shard(number, entry, now_ms);
}

/// Handles a shard callback that threw or timed out.
void shard_owner::on_callback_failure(std::uint32_t number, shard& failed, std::uint64_t now_ms) {
  if (!std::exchange(failed.in_cooldown, true))
    shard_cooldown_timers_.emplace(now_ms + failure_cooldown_ms, number);
  if (failed.run_state == shard_run_state::starting)
    circuit_breaker_.record_failure(number, now_ms);
  if (is_draining_ && (failed.callback_timed_out || failed.run_state == shard_run_state::stopping))
    has_failed_hand_off_ = true;
}

void shard_owner::report_shard_quota() {
  if (!circuit_breaker_.is_open())
    return fault_reports_.set(keys_.quota_key(process_name_), std::nullopt);
  std::size_t running = 0;
  std::size_t starting = 0;
  for (const auto& [number, each] : shards_) {
    running += each.run_state == shard_run_state::running ? 1 : 0;
    starting += each.run_state == shard_run_state::starting && !each.callback_timed_out ? 1 : 0;
  }
  fault_reports_.set(keys_.quota_key(process_name_),
                     std::to_string(circuit_breaker_.shard_quota(running, starting)));
}

/// Releases shards whose callback has timed out, and ends expired cooldowns.
void shard_owner::process_timers(std::uint64_t now_ms) {
  circuit_breaker_.tick(now_ms);
  if (now_ms >= publish_drain_at_ms_)
    publish_drain_at_ms_ = 0;
  while (!callback_deadlines_.empty() && callback_deadlines_.begin()->first <= now_ms) {
    const auto number = callback_deadlines_.begin()->second;
    callback_deadlines_.erase(callback_deadlines_.begin());
    auto& x = shards_.at(number);
    x.callback_timed_out = true;
    on_callback_failure(number, x, now_ms);
    reconcile_shard(number, x, now_ms);
  }
  while (!shard_cooldown_timers_.empty() && shard_cooldown_timers_.begin()->first <= now_ms) {
    const auto number = shard_cooldown_timers_.begin()->second;
    shard_cooldown_timers_.erase(shard_cooldown_timers_.begin());
    auto& entry = shards_.at(number);
    const bool hangs = entry.run_state == shard_run_state::starting
                       || entry.run_state == shard_run_state::stopping;
    if (hangs || entry.token || entry.claim_in_doubt)
      shard_cooldown_timers_.emplace(now_ms + failure_cooldown_ms, number);
    else
      entry.in_cooldown = false;
    reconcile_shard(number, entry, now_ms);
  }
}

void shard_owner::drain(std::uint64_t now_ms) {
  if (!std::exchange(is_draining_, true))
    publish_drain_at_ms_ = now_ms + drain_publish_delay_ms;
  reconcile_all_shards(now_ms);
}

bool shard_owner::has_no_shards() const {
  return std::all_of(shards_.begin(), shards_.end(), [](const auto& x) {
    return x.second.run_state == shard_run_state::idle && !x.second.token
           && !x.second.claim_in_doubt;
  });
}

bool shard_owner::is_drained() const {
  return is_draining_ && !join_revision_ && !may_be_member_
         && request_in_flight_ == request_kind::none && has_no_shards();
}

std::vector<std::uint32_t> shard_owner::stuck_shards() const {
  std::vector<std::uint32_t> out;
  out.reserve(shard_cooldown_timers_.size());
  for (const auto& [until_ms, number] : shard_cooldown_timers_)
    out.push_back(number);
  std::sort(out.begin(), out.end());
  return out;
}

} // namespace quorate::sharding
