#include "runtime/procedures/unapplied_writes.hpp"

#include <algorithm>
#include <variant>

namespace quorate::procedures {

void unapplied_writes::on_applied(log_index up_to, log_index last_refused_procedure) {
  if (std::exchange(applied_, up_to) == up_to)
    return;
  if (std::exchange(last_refused_, last_refused_procedure) != last_refused_procedure) {
    known_.clear();
    known_by_index_.clear();
  }
  for (; !known_by_index_.empty() && known_by_index_.front().first <= up_to;
       known_by_index_.pop_front())
    // Unless overwritten later.
    if (const auto [at, key] = known_by_index_.front(); key->second.index == at)
      known_.erase(key);
  uncertain_.remove_up_to(up_to);
  last_ = std::max(last_, up_to);
}

void unapplied_writes::add_known(log_index index, const kv::txn& writes, const kv::store& applied) {
  last_ = index;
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
                 before != nullptr ? before->created : newest_revision_,
                 before != nullptr ? before->version + 1 : 1,
                 put->lease,
                 0};
    }
    known_by_index_.emplace_back(
      index, known_.insert_or_assign(key, write{std::move(content), index}).first);
  }
}

void unapplied_writes::add_uncertain(log_index index, const key_set& writes) {
  last_ = index;
  uncertain_.mark(writes, index);
}

const kv::key_version* unapplied_writes::find(const std::string& key,
                                              const kv::store& applied) const {
  if (const auto ahead = known_.find(key); ahead != known_.end())
    return ahead->second.content ? &ahead->second.content : nullptr;
  const auto* stored = applied.find_entry(key);
  return stored != nullptr && stored->second.current ? &stored->second.current : nullptr;
}

} // namespace quorate::procedures
