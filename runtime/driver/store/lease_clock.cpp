#include "runtime/driver/store/lease_clock.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::driver {

namespace {

/// Number of inherited leases whose expiry a new leader schedules per tick. One such batch takes
/// less than a millisecond.
constexpr std::size_t leases_scheduled_per_tick = 5'000;
/// Maximum number of leases that one log entry expires.
constexpr std::size_t expiries_per_entry_max = 1'000;
/// The interval between checkpoints is the leadership's age divided by this number, up to a limit.
constexpr std::uint64_t checkpoint_interval_divisor = 4;
constexpr std::uint64_t checkpoint_interval_ms_max = 60'000;

} // namespace

void lease_clock::schedule_inherited_leases(const kv::leases& leases) {
  if (inherited_leases_scheduled_)
    return;
  auto next = leases.by_id().upper_bound(last_scheduled_lease_);
  for (std::size_t i = 0; i < leases_scheduled_per_tick && next != leases.by_id().end();
       ++i, ++next) {
    last_scheduled_lease_ = next->first;
    const auto ttl_ms = mutated(mutant::lease_age_inherited) ? next->second.ttl_ms / 4
                                                             : next->second.ttl_ms;
    if (expiry_by_lease_.count(next->first) == 0)
      schedule_expiry(next->first, started_ms_ + ttl_ms);
  }
  inherited_leases_scheduled_ = next == leases.by_id().end();
}

void lease_clock::schedule_expiry(lease_id id, std::uint64_t due_ms) {
  const auto [it, fresh] = expiry_by_lease_.try_emplace(id, due_ms);
  if (!fresh)
    expiry_queue_.erase({std::exchange(it->second, due_ms), id});
  expiry_queue_.emplace(due_ms, id);
}

void lease_clock::extend(lease_id id, std::uint64_t ttl_ms, std::uint64_t now_ms) {
  const auto known = expiry_by_lease_.find(id);
  if (expiring_leases_.count(id) == 0
      && (known == expiry_by_lease_.end() || known->second < now_ms + ttl_ms))
    schedule_expiry(id, now_ms + ttl_ms);
}

void lease_clock::hold(lease_id id, std::uint64_t ttl_ms, std::uint64_t hold_ms,
                       std::uint64_t now_ms) {
  extend(id, std::max(hold_ms, remaining_ms(id, ttl_ms, now_ms)), now_ms);
}

void lease_clock::forget(lease_id id) {
  const auto known = expiry_by_lease_.find(id);
  if (known == expiry_by_lease_.end())
    return;
  expiry_queue_.erase({known->second, id});
  expiry_by_lease_.erase(known);
}

std::vector<lease_id> lease_clock::take_expired(const kv::leases& leases, std::size_t keys_max,
                                                std::uint64_t now_ms) {
  std::vector<lease_id> out;
  std::size_t keys = 0;
  const auto delay_ms = now_ms < grace_ends_ms_ ? grace_ms_ : 0;
  while (!expiry_queue_.empty() && expiry_queue_.begin()->first + delay_ms <= now_ms
         && out.size() < expiries_per_entry_max) {
    const auto id = expiry_queue_.begin()->second;
    const auto* lease = leases.find(id); // Null if the lease was revoked.
    if (lease != nullptr && !out.empty() && keys + lease->keys.size() > keys_max)
      break;
    expiry_queue_.erase(expiry_queue_.begin());
    expiry_by_lease_.erase(id);
    if (lease == nullptr)
      continue;
    keys += lease->keys.size();
    out.push_back(id);
  }
  return out;
}

void lease_clock::on_expiry_proposed(std::vector<lease_id> expired, log_index index,
                                     std::uint64_t now_ms) {
  if (!index) {
    for (const auto id : expired)
      schedule_expiry(id, now_ms);
    return;
  }
  expiring_leases_.insert(expired.begin(), expired.end());
  proposed_expiries_.push_back({index, std::move(expired)});
}

bool lease_clock::on_applied(log_index up_to) {
  bool ended = false;
  while (!proposed_expiries_.empty() && proposed_expiries_.front().index <= up_to) {
    for (const auto id : proposed_expiries_.front().leases)
      expiring_leases_.erase(id);
    proposed_expiries_.pop_front();
    ended = true;
  }
  return ended;
}

std::uint64_t lease_clock::remaining_ms(lease_id id, std::uint64_t ttl_ms,
                                        std::uint64_t now_ms) const {
  const auto known = expiry_by_lease_.find(id);
  const auto due_ms = known != expiry_by_lease_.end() ? known->second : started_ms_ + ttl_ms;
  return is_expiring(id) || due_ms < now_ms ? 0 : due_ms - now_ms;
}

kv::lease_checkpoint lease_clock::take_checkpoint(const kv::leases& leases, std::uint64_t now_ms) {
  kv::lease_checkpoint out;
  if (now_ms <= started_ms_ || now_ms < next_checkpoint_ms_)
    return out;
  auto next = leases.by_id().upper_bound(checkpoint_cursor_);
  for (std::size_t i = 0; i < leases_scheduled_per_tick && next != leases.by_id().end();
       ++i, ++next) {
    const auto& [id, lease] = *next;
    checkpoint_cursor_ = id;
    // An unscheduled lease must keep its TTL, which will count from the leadership's start.
    if (!kv::is_retention_lease(lease) || expiry_by_lease_.count(id) == 0)
      continue;
    if (const auto left_ms = remaining_ms(id, lease.ttl_ms, now_ms); left_ms < lease.ttl_ms)
      out.remaining.push_back({id, left_ms});
  }
  if (next == leases.by_id().end()) {
    const auto interval_ms = (now_ms - started_ms_) / checkpoint_interval_divisor;
    next_checkpoint_ms_ = now_ms + std::min(interval_ms, checkpoint_interval_ms_max);
    checkpoint_cursor_ = {};
  }
  return out;
}

} // namespace quorate::driver
