// Visits the keys of a range as of a point in the history, within a work budget.
//
// Include this only from source files, because it measures work (runtime/base/work_meter.hpp).
#pragma once

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/work_meter.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/read_view.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <iterator>
#include <utility>

namespace quorate::kv {

/// A visitor's decision about the walk.
enum class walk_action : std::uint8_t {
  proceed,
  finish,
  pause, ///< The next call of `walk_keys` visits the same key again.
};

/// Iterates over the entries of two disjoint maps in merged key order.
class merging_key_iterator {
public:
  merging_key_iterator(entry_range first, entry_range second, bool descending)
    : first_(std::move(first)),
      second_(std::move(second)),
      descending_(descending) {}

  /// Returns the next entry, or null at the end.
  const key_entry* next() {
    if (second_.first == second_.second)
      return first_.first != first_.second ? take(first_) : nullptr;
    const bool takes_first = first_.first != first_.second
                             && (peek(second_).first < peek(first_).first) == descending_;
    return take(takes_first ? first_ : second_);
  }

private:
  const key_entry& peek(const entry_range& from) const {
    return descending_ ? *std::prev(from.second) : *from.first;
  }
  const key_entry* take(entry_range& from) const {
    return descending_ ? &*--from.second : &*from.first++;
  }

  entry_range first_;
  entry_range second_;
  bool descending_;
};

/// Returns the key's content before `position.first_undone_event`, or null if the key's later
/// events have spent the budget.
inline const key_version* undo_events_of_key(const history& events, const key_entry& key,
                                             walk_position& position, base::work_budget& budget) {
  if (key.second.newest_event < position.first_undone_event
      || mutated(mutant::range_reads_the_present))
    return &key.second.current;
  auto number = position.next_event != 0 ? std::exchange(position.next_event, 0)
                                         : key.second.newest_event;
  while (events.previous_event_of_key(number) >= position.first_undone_event) {
    number = events.previous_event_of_key(number);
    base::charge(budget, 1);
    if (budget.is_spent()) {
      position.next_event = number;
      return nullptr;
    }
  }
  return &events.event_at(number).previous_content;
}

/// Calls `visit(entry, content)` for each key that existed before `position.first_undone_event`.
/// Returns true if the walk has finished, and false if it has paused.
template <class Visit>
bool walk_keys(const store& source, const key_range& keys, bool descending, walk_position& position,
               base::work_budget& budget, Visit visit) {
  const auto& events = source.events();
  QUORATE_CHECK(position.first_undone_event >= events.first_event_number());
  const auto& remaining = position.remaining_keys ? *position.remaining_keys : keys;
  const bool has_later_events = position.first_undone_event != events.end_event_number();
  merging_key_iterator entries{source.live_entries_in(remaining),
                               has_later_events ? source.tombstones_in(remaining) : entry_range{},
                               descending};
  while (const auto* entry = entries.next()) {
    auto action = walk_action::pause;
    if (!budget.is_spent() || mutated(mutant::scan_ignores_budget)) {
      base::charge(budget, 1);
      if (const auto* content = undo_events_of_key(events, *entry, position, budget))
        action = *content ? visit(*entry, *content) : walk_action::proceed;
    }
    if (action == walk_action::finish)
      break;
    if (action == walk_action::pause) {
      position.remaining_keys = descending ? key_range{keys.from, entry->first + '\0'}
                                           : key_range{entry->first, keys.to};
      return false;
    }
  }
  return true;
}

} // namespace quorate::kv
