#include "runtime/durable/held_changes.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

void held_changes::add(change_set changes, std::uint64_t now_ms) {
  const auto id = changes.activation;
  auto& held = by_activation_.try_emplace(id, burst{now_ms + delay_ms_max}).first->second;
  due_ms_ = std::min(due_ms_, held.due_ms);
  held.bytes += changes.bytes();
  held.changes.push_back(std::move(changes));
  if (held.bytes >= limits::durable_reminder_bytes_max)
    release(id);
}

void held_changes::release(activation_id id) {
  if (const auto held = by_activation_.extract(id))
    for (auto& each : held.mapped().changes)
      writer_.stage(std::move(each));
}

void held_changes::release_due(std::uint64_t now_ms) {
  if (now_ms < due_ms_)
    return;
  due_ms_ = never;
  for (auto next = by_activation_.begin(); next != by_activation_.end();)
    if (const auto current = next++; current->second.due_ms <= now_ms)
      release(current->first);
    else
      due_ms_ = std::min(due_ms_, current->second.due_ms);
}

} // namespace quorate::durable
