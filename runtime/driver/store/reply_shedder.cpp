#include "runtime/driver/store/reply_shedder.hpp"

#include "runtime/kv/reply_leases.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

constexpr std::uint64_t reply_pass_interval_ms = 10'000;
/// A step ends after the lease with which it has visited this many leases and keys.
constexpr std::size_t reply_visits_per_step = 2'000;
/// Bounds the size of the checkpoints, which list every retention lease once a minute.
constexpr std::size_t elastic_leases_max = 50'000;

/// Returns how much memory the replies have to free. They get a sixteenth of the limit, and nothing
/// of its last quarter.
std::uint64_t surplus_reply_bytes(std::uint64_t reply_bytes, std::uint64_t used_bytes,
                                  std::uint64_t limit) {
  const auto beyond = [](std::uint64_t bytes, std::uint64_t bound) {
    return bytes - std::min(bytes, bound);
  };
  return limit == 0 ? 0
                    : std::max(beyond(reply_bytes, limit / 16), beyond(used_bytes, limit / 4 * 3));
}

std::uint64_t memory_of_attached_keys(const kv::store& store, const kv::leases::lease& lease) {
  std::uint64_t content_bytes = 0;
  for (const auto* key : lease.keys)
    if (const auto* content = store.find_content(*key))
      content_bytes += key->size() + content->value.size();
  return machine::estimate_memory(lease.keys.size() + 1, content_bytes); // The lease is like a key.
}

} // namespace

void reply_shedder::step(const kv::store& store, std::uint64_t used_bytes, std::uint64_t limit,
                         lease_clock& clock, std::uint64_t now_ms) {
  if (now_ms < next_pass_ms_ || !measure(store, clock, now_ms))
    return;
  previous_pass_ = current_pass_;
  shed(used_bytes, limit, clock, now_ms);
  current_pass_.clear();
  last_visited_ = {};
  next_pass_ms_ = now_ms + reply_pass_interval_ms;
}

/// Visits the keys of a lease only if their number has changed since the previous pass.
bool reply_shedder::measure(const kv::store& store, const lease_clock& clock,
                            std::uint64_t now_ms) {
  namespace rules = kv::reply_leases;
  const auto& leases = store.leases().by_id();
  auto next = last_visited_ ? leases.upper_bound(last_visited_)
                            : leases.lower_bound(rules::make_id(0));
  for (std::size_t visits = 0; next != leases.end() && next->first <= rules::make_id(UINT32_MAX);
       ++next, ++visits) {
    if (visits >= reply_visits_per_step)
      return false;
    const auto id = last_visited_ = next->first;
    const auto& lease = next->second;
    const auto key_count = lease.keys.size();
    if (clock.is_expiring(id) || (key_count != 0 && !kv::is_retention_lease(lease)))
      continue;
    const auto known = std::lower_bound(previous_pass_.begin(), previous_pass_.end(), id,
                                        [](const auto& x, lease_id y) { return x.id < y; });
    const bool is_known = known != previous_pass_.end() && known->id == id
                          && known->key_count == key_count;
    visits += is_known ? 0 : key_count;
    // An election only adds to the remaining time, so the age is never too high.
    const auto young_ms = clock.remaining_ms(id, lease.ttl_ms, now_ms)
                          + rules::closed_after_ms(key_count);
    current_pass_.push_back({id, key_count,
                             is_known ? known->memory_bytes : memory_of_attached_keys(store, lease),
                             rules::ttl_ms - std::min(rules::ttl_ms, young_ms)});
  }
  return true;
}

void reply_shedder::shed(std::uint64_t used_bytes, std::uint64_t limit, lease_clock& clock,
                         std::uint64_t now_ms) {
  std::uint64_t reply_bytes = 0;
  for (const auto& lease : current_pass_) {
    reply_bytes += lease.memory_bytes;
    // No checkpoint lists an empty lease, so each election would give it another day.
    if (lease.key_count == 0 && lease.reply_age_ms >= kv::reply_leases::retention_ms_min)
      clock.expire(lease.id);
  }
  auto surplus_bytes = surplus_reply_bytes(reply_bytes, used_bytes, limit);
  auto count = current_pass_.size();
  if (surplus_bytes == 0 && count <= elastic_leases_max)
    return;
  std::sort(current_pass_.begin(), current_pass_.end(), [](const auto& x, const auto& y) {
    return std::pair{x.reply_age_ms, x.id} > std::pair{y.reply_age_ms, y.id};
  });
  for (const auto& lease : current_pass_) {
    if (lease.reply_age_ms < kv::reply_leases::retention_ms_min
        || (surplus_bytes == 0 && count <= elastic_leases_max))
      break;
    clock.expire(lease.id);
    surplus_bytes -= std::min(surplus_bytes, lease.memory_bytes);
    --count;
    if (lease.key_count != 0) {
      shed_age_ms_ = std::min(retention_ms(now_ms), lease.reply_age_ms);
      shed_at_ms_ = now_ms;
    }
  }
}

std::uint64_t reply_shedder::retention_ms(std::uint64_t now_ms) const noexcept {
  constexpr auto longest_ms = kv::reply_leases::retention_ms_max;
  return std::min(longest_ms,
                  shed_age_ms_.value_or(longest_ms) + now_ms - std::min(now_ms, shed_at_ms_));
}

} // namespace quorate::driver
