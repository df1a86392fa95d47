#include "runtime/procedures/unapplied_writes.hpp"

#include <algorithm>
#include <variant>

namespace quorate::procedures {

void unapplied_writes::on_applied(log_index up_to, log_index last_refused_procedure) {
  if (std::exchange(applied_index_, up_to) == up_to)
    return;
  if (std::exchange(last_refused_index_, last_refused_procedure) != last_refused_procedure) {
    procedure_writes_.clear();
    writes_in_log_order_.clear();
  }
  for (; !writes_in_log_order_.empty() && writes_in_log_order_.front().first <= up_to;
       writes_in_log_order_.pop_front())
    // Erase the key unless a later unapplied entry has overwritten it.
    if (const auto [at, key] = writes_in_log_order_.front(); key->second.index == at)
      procedure_writes_.erase(key);
  possible_writes_.remove_up_to(up_to);
  last_tracked_index_ = std::max(last_tracked_index_, up_to);
}

void unapplied_writes::add_procedure_writes(log_index index, const kv::txn& writes,
                                            const kv::store& applied) {
  last_tracked_index_ = index;
  if (writes.blocks.empty())
    return;
  newest_revision_ = revision{std::max(newest_revision_, applied.current_revision()).value + 1};
  for (const auto& step : writes.blocks.front().then) {
    const auto* put = std::get_if<kv::put_step>(&step);
    const auto& key = put != nullptr ? put->key : std::get<kv::erase_step>(step).keys.from;
    kv::key_version content;
    if (put != nullptr) {
      const auto* before = find(key, applied);
      content = {put->value,
                 newest_revision_,
                 before != nullptr ? before->create_revision : newest_revision_,
                 before != nullptr ? before->version + 1 : 1,
                 put->lease,
                 0};
    }
    writes_in_log_order_.emplace_back(
      index, procedure_writes_.insert_or_assign(key, write{std::move(content), index}).first);
  }
}

void unapplied_writes::add_possible_writes(log_index index, const key_set& writes) {
  last_tracked_index_ = index;
  possible_writes_.mark_in_use(writes, index);
}

const kv::key_version* unapplied_writes::find(const std::string& key,
                                              const kv::store& applied) const {
  if (const auto ahead = procedure_writes_.find(key); ahead != procedure_writes_.end())
    return ahead->second.content ? &ahead->second.content : nullptr;
  const auto* stored = applied.find_entry(key);
  return stored != nullptr && stored->second.current ? &stored->second.current : nullptr;
}

} // namespace quorate::procedures
