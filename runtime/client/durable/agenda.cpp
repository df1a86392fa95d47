#include "runtime/client/durable/agenda.hpp"

namespace quorate::durable {

template <class Change>
void agenda::update(const address& entity, Change change) {
  const auto [found, is_new] = entries_.try_emplace(entity);
  if (!is_new)
    order_.erase(found);
  change(found->second);
  if (found->second.due_ms() == never)
    entries_.erase(found);
  else
    order_.insert(found);
}

void agenda::set_reminder(const address& entity, std::uint64_t due_ms) {
  update(entity, [due_ms](times& x) { x.reminder_ms = due_ms; });
}

void agenda::hint_reminder(const address& entity, std::uint64_t due_ms) {
  update(entity, [due_ms](times& x) { x.reminder_ms = std::min(x.reminder_ms, due_ms); });
}

void agenda::hint_messages(const address& entity, std::uint64_t due_ms) {
  update(entity, [due_ms](times& x) { x.messages_ms = std::min(x.messages_ms, due_ms); });
}

void agenda::remove_shard(std::uint32_t shard) {
  for (auto next = entries_.lower_bound({shard, {}});
       next != entries_.end() && next->first.first == shard;) {
    order_.erase(next);
    next = entries_.erase(next);
  }
}

agenda::wakeup agenda::pop() {
  auto first = entries_.extract(order_.extract(order_.begin()).value());
  return {std::move(first.key()), first.mapped().messages_ms != never};
}

} // namespace quorate::durable
