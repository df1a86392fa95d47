#include "runtime/durable/agenda.hpp"

#include "runtime/kv/allocated_size.hpp"

#include <algorithm>
#include <new>

namespace quorate::durable {

agenda::reminder* agenda::find_reminder(const address& entity) const {
  const address_view wanted{entity};
  const auto* found = reminders_.lower_bound(wanted);
  return found != nullptr && address_of{}(*found) == wanted ? found->get() : nullptr;
}

/// `known` is the result of `find_reminder`.
void agenda::move_reminder(const address& entity, reminder* known, std::uint64_t wall_ms) {
  if (wall_ms == (known != nullptr ? known->wall_ms : never))
    return;
  constexpr std::size_t index_bytes = 18;
  const auto& [shard, key] = entity;
  const auto bytes = kv::size_class_of(sizeof(reminder) + key.size()) + index_bytes;
  if (known != nullptr) {
    by_wall_time_.extract(time_of{}(known));
  } else {
    known = new (::operator new(sizeof(reminder) + key.size()))
      reminder{wall_ms, shard, static_cast<std::uint32_t>(key.size())};
    key.copy(reinterpret_cast<char*>(known + 1), key.size());
    reminders_.insert(owned_reminder{known});
    reminder_bytes_ += bytes;
    inboxes_with_reminder_ += inboxes_.count(entity);
  }
  if (wall_ms != never) {
    known->wall_ms = wall_ms;
    return by_wall_time_.insert(known);
  }
  reminders_.extract(address_view{entity});
  reminder_bytes_ -= bytes;
  inboxes_with_reminder_ -= inboxes_.count(entity);
}

std::uint64_t agenda::earliest_reminder_ms() const noexcept {
  const auto* first = by_wall_time_.first();
  return first != nullptr ? (*first)->wall_ms : never;
}

address agenda::earliest_reminder() const {
  const auto* first = *by_wall_time_.first();
  return {first->shard, std::string{first->key()}};
}

/// Returns the next entry.
agenda::entry agenda::erase_inbox(entry erased) {
  by_steady_time_.set(erased, never);
  by_age_.set(erased, never);
  inboxes_with_reminder_ -= find_reminder(erased->first) != nullptr ? 1 : 0;
  return inboxes_.erase(erased);
}

void agenda::set_reminder(const address& entity, std::uint64_t wall_ms) {
  move_reminder(entity, find_reminder(entity), wall_ms);
}

void agenda::hint_reminder(const address& entity, std::uint64_t wall_ms) {
  if (auto* known = find_reminder(entity); known == nullptr || wall_ms < known->wall_ms)
    move_reminder(entity, known, wall_ms);
}

void agenda::hint_deliveries(const address& entity, std::uint64_t steady_ms,
                             std::uint64_t waiting_since_ms) {
  if (steady_ms == never)
    return;
  const auto [found, is_new] = inboxes_.try_emplace(entity);
  inboxes_with_reminder_ += is_new && find_reminder(entity) != nullptr ? 1 : 0;
  by_steady_time_.set(found, std::min(found->second.steady_ms, steady_ms));
  by_age_.set(found, std::min(found->second.waiting_since_ms, waiting_since_ms));
}

void agenda::remove_shard(std::uint32_t shard) {
  for (auto next = inboxes_.lower_bound({shard, {}});
       next != inboxes_.end() && next->first.first == shard;)
    next = erase_inbox(next);
  const address_view start{shard, {}};
  for (const auto* next = reminders_.lower_bound(start); next != nullptr && (*next)->shard == shard;
       next = reminders_.lower_bound(start))
    move_reminder({shard, std::string{(*next)->key()}}, next->get(), never);
}

std::uint64_t agenda::due_in_ms(instant now) const noexcept {
  const auto due_ms = std::min(now.steady_ms_at(earliest_reminder_ms()),
                               by_steady_time_.earliest_ms());
  return due_ms == never ? never : due_ms - std::min(due_ms, now.steady_ms);
}

agenda::wakeup agenda::pop(instant now) {
  const bool is_reminder_due = earliest_reminder_ms() <= now.wall_ms;
  const bool is_inbox_due = by_steady_time_.earliest_ms() <= now.steady_ms;
  has_popped_reminder_ = is_reminder_due && !(is_inbox_due && has_popped_reminder_);
  return remove(
    has_popped_reminder_ ? earliest_reminder() : (*by_steady_time_.entries.begin())->first, now);
}

std::optional<agenda::wakeup> agenda::pop_inbox(const address& entity, instant now) {
  const auto found = inboxes_.find(entity);
  if (found == inboxes_.end() || found->second.steady_ms > now.steady_ms)
    return std::nullopt;
  return remove(entity, now);
}

agenda::wakeup agenda::remove(address entity, instant now) {
  wakeup out{std::move(entity), false, never};
  if (auto* known = find_reminder(out.entity)) {
    out.waiting_since_ms = now.steady_ms_at(known->wall_ms);
    move_reminder(out.entity, known, never);
  }
  if (const auto inbox = inboxes_.find(out.entity); inbox != inboxes_.end()) {
    out.reads_inbox = true;
    out.waiting_since_ms = std::min(out.waiting_since_ms, inbox->second.waiting_since_ms);
    erase_inbox(inbox);
  }
  return out;
}

agenda::wakeup agenda::oldest(instant now) const {
  const auto reminder_ms = now.steady_ms_at(earliest_reminder_ms());
  const auto since_ms = std::min(reminder_ms, by_age_.earliest_ms());
  if (since_ms >= now.steady_ms)
    return {{}, false, now.steady_ms};
  return {since_ms == reminder_ms ? earliest_reminder() : (*by_age_.entries.begin())->first, false,
          since_ms};
}

std::size_t agenda::bytes() const noexcept {
  constexpr std::size_t inbox_bytes = 224;
  return reminder_bytes_ + inboxes_.size() * inbox_bytes;
}

} // namespace quorate::durable
