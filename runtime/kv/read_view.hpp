// The state of the store that a read sees, while later writes continue.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/history.hpp"

#include <optional>

namespace quorate::kv {

/// A point in the store's history. A reader recovers the state at this point by undoing the later
/// events, so those events must stay in memory (`store::pin_more_events_for_reads`).
struct read_view {
  revision current_revision{};
  revision oldest_revision_in_memory{};
  revision oldest_retained_revision{};
  event_number first_later_event = 0;

  /// Returns `compacted` or `future_revision` unless `at` is zero or readable from memory.
  result<void> check_readable(revision at) const;
  /// Returns the first event that a read at revision `at` must undo. Zero means this view.
  event_number first_event_after(revision at, const history& events) const {
    return at ? events.first_at_or_after(revision{at.value + 1}) : first_later_event;
  }
};

/// The progress of `walk_keys` (key_walk.hpp). It holds no iterator, so the store may change.
struct walk_position {
  event_number first_undone_event = 0;
  std::optional<key_range> remaining_keys{}; ///< Set once the walk has paused.
  /// If the walk paused within the events of a key, the event at which it continues.
  event_number next_event = 0;
};

} // namespace quorate::kv
