#include "runtime/durable/agenda.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Returns the steady time at which the wall clock shows `wall_ms`, or zero if that is earlier.
std::uint64_t to_steady_ms(std::uint64_t wall_ms, instant now) {
  return wall_ms == never ? never : std::max(wall_ms + now.steady_ms, now.wall_ms) - now.wall_ms;
}

} // namespace

/// Erases the entry if it has no time left. Returns the next entry.
agenda::entry agenda::update(entry changed, times next) {
  by_wall_time_.set(changed, next.wall_ms);
  by_steady_time_.set(changed, next.steady_ms);
  by_age_.set(changed, next.waiting_since_ms);
  return std::min(next.wall_ms, next.steady_ms) == never ? entries_.erase(changed)
                                                         : std::next(changed);
}

void agenda::set_reminder(const address& entity, std::uint64_t wall_ms) {
  const auto found = entries_.try_emplace(entity).first;
  update(found, {wall_ms, found->second.steady_ms, found->second.waiting_since_ms});
}

void agenda::hint_reminder(const address& entity, std::uint64_t wall_ms) {
  const auto found = entries_.try_emplace(entity).first;
  const auto& known = found->second;
  update(found, {std::min(known.wall_ms, wall_ms), known.steady_ms, known.waiting_since_ms});
}

void agenda::hint_deliveries(const address& entity, std::uint64_t steady_ms,
                             std::uint64_t waiting_since_ms) {
  const auto found = entries_.try_emplace(entity).first;
  const auto& known = found->second;
  update(found, {known.wall_ms, std::min(known.steady_ms, steady_ms),
                 std::min(known.waiting_since_ms, waiting_since_ms)});
}

void agenda::remove_shard(std::uint32_t shard) {
  for (auto next = entries_.lower_bound({shard, {}});
       next != entries_.end() && next->first.first == shard;)
    next = update(next, {});
}

std::uint64_t agenda::due_in_ms(instant now) const noexcept {
  const auto due_ms = std::min(to_steady_ms(by_wall_time_.earliest_ms(), now),
                               by_steady_time_.earliest_ms());
  return due_ms == never ? never : due_ms - std::min(due_ms, now.steady_ms);
}

agenda::wakeup agenda::pop(instant now) {
  const bool is_reminder_due = by_wall_time_.earliest_ms() <= now.wall_ms;
  const bool is_inbox_due = by_steady_time_.earliest_ms() <= now.steady_ms;
  has_popped_reminder_ = is_reminder_due && !(is_inbox_due && has_popped_reminder_);
  return remove(
    has_popped_reminder_ ? *by_wall_time_.entries.begin() : *by_steady_time_.entries.begin(), now);
}

std::optional<agenda::wakeup> agenda::pop_inbox(const address& entity, instant now) {
  const auto found = entries_.find(entity);
  if (found == entries_.end() || found->second.steady_ms > now.steady_ms)
    return std::nullopt;
  return remove(found, now);
}

agenda::wakeup agenda::remove(entry first, instant now) {
  const auto& due = first->second;
  wakeup out{first->first, due.steady_ms != never,
             std::min(to_steady_ms(due.wall_ms, now), due.waiting_since_ms)};
  update(first, {});
  return out;
}

agenda::wakeup agenda::oldest(instant now) const {
  const auto reminder_ms = to_steady_ms(by_wall_time_.earliest_ms(), now);
  const auto since_ms = std::min(reminder_ms, by_age_.earliest_ms());
  if (since_ms >= now.steady_ms)
    return {{}, false, now.steady_ms};
  const auto first = since_ms == reminder_ms ? *by_wall_time_.entries.begin()
                                             : *by_age_.entries.begin();
  return {first->first, false, since_ms};
}

} // namespace quorate::durable
