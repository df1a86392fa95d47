// Moves keys and values out of sparsely used pages, so that the allocator can release those pages.
#include "runtime/base/check.hpp"
#include "runtime/kv/store.hpp"

#include <iterator>
#include <utility>
#include <vector>

namespace quorate::kv {

void store::defragment(base::work_budget budget, bool moves_keys) {
  constexpr std::size_t visits_per_move = 3;
  QUORATE_CHECK(!has_unfinished_txn());
  if (!defragmentation_)
    defragmentation_ = defragmentation{{}, std::exchange(holes_, {}).bytes()};
  // Freed only after the step, because an allocator reuses the most recently freed memory first.
  std::vector<stored_value> old_values;
  std::vector<key_map::node_type> old_entries;
  auto next = live_keys_.lower_bound(defragmentation_->next_key);
  while (next != live_keys_.end() && !budget.is_spent()) {
    const auto entry = next++;
    budget.spend(visits_per_move, entry->first.size());
    if (auto& value = entry->second.current.value; value.size() <= heap_holes::small_bytes_max) {
      budget.spend(0, value.size());
      old_values.push_back(std::exchange(value, stored_value::copy_of(value.view())));
    }
    if (moves_keys) {
      old_entries.push_back(reallocate_entry(entry));
      budget.spend(history_.on_key_moved(*std::prev(next)));
    }
  }
  if (next == live_keys_.end())
    defragmentation_.reset();
  else
    defragmentation_->next_key = next->first;
}

/// Replaces the entry by a copy, and returns the old entry, to which the key's events still point.
key_map::node_type store::reallocate_entry(key_map::iterator found) {
  const auto lease = found->second.current.lease;
  const auto following = std::next(found);
  reattach_key_to_lease(*found, {});
  live_key_index_.erase(found);
  auto old = live_keys_.extract(found);
  const auto copy = live_keys_.emplace_hint(following, old.key(), std::move(old.mapped()));
  live_key_index_.insert(copy);
  if (lease)
    leases_.attach(lease, copy->first);
  return old;
}

} // namespace quorate::kv
