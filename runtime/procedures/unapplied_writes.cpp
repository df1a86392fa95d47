#include "runtime/procedures/unapplied_writes.hpp"

#include <algorithm>
#include <variant>

namespace quorate::procedures {

void unapplied_writes::applied(log_index up_to, log_index last_refused_procedure) {
  if (std::exchange(applied_, up_to) == up_to)
    return;
  if (std::exchange(last_refused_, last_refused_procedure) != last_refused_procedure) {
    known_.clear();
    in_order_.clear();
  }
  for (; !in_order_.empty() && in_order_.front().first <= up_to; in_order_.pop_front())
    if (const auto [at, key] = in_order_.front(); key->second.by == at) // Else a later one has it.
      known_.erase(key);
  uncertain_.forget_up_to(up_to);
  last_ = std::max(last_, up_to);
}

void unapplied_writes::add_known(log_index at, const kv::txn& writes, const kv::store& applied) {
  last_ = at;
  if (writes.blocks.empty())
    return;
  newest_ = revision{std::max(newest_, applied.current()).value + 1};
  for (const auto& step : writes.blocks.front().then) {
    const auto* put = std::get_if<kv::put_step>(&step);
    const auto& key = put != nullptr ? put->key : std::get<kv::erase_step>(step).keys.from;
    kv::content has;
    if (put != nullptr) {
      const auto* before = find(key, applied);
      has = {put->value,
             newest_,
             before != nullptr ? before->created : newest_,
             before != nullptr ? before->version + 1 : 1,
             put->lease,
             0};
    }
    in_order_.emplace_back(at, known_.insert_or_assign(key, write{std::move(has), at}).first);
  }
}

void unapplied_writes::add_uncertain(log_index at, const footprint& writes) {
  last_ = at;
  uncertain_.mark(writes, at);
}

const kv::content* unapplied_writes::find(const std::string& key, const kv::store& applied) const {
  if (const auto ahead = known_.find(key); ahead != known_.end())
    return ahead->second.has ? &ahead->second.has : nullptr;
  const auto* stored = applied.find_entry(key);
  return stored != nullptr && stored->second.current ? &stored->second.current : nullptr;
}

} // namespace quorate::procedures
