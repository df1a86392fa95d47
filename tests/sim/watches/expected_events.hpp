// Checks against the log that a watch receives each change of its keys exactly once and in order.
//
// Thread safety: not thread-safe. Complexity: O(store events since the previous call).
#pragma once

#include "messages/watch.hpp"
#include "tests/sim/models/store_model.hpp"

#include <cstddef>
#include <utility>

namespace quorate::sim {

class expected_events {
public:
  explicit expected_events(kv::watch_begin request) : request_(std::move(request)) {
    // nop
  }

  /// Expects events from revision `from` on.
  void expect_from_revision(revision from, const store_model& store) {
    next_event_index_ = store.first_event_index(from);
  }
  /// Fails unless `received` is the next expected event.
  void check_next_event(const kv::watch_event& received, const store_model& store);
  /// Fails unless all events before revision `next` were received.
  void require_no_missed_events(revision next, const store_model& store);

  bool has_received_all_events(const store_model& store) const {
    return next_matching_event_index(store) == store.events().size();
  }
  /// Returns the number of events received for revision `at` if that is the latest revision
  /// received, and otherwise 0.
  std::size_t received_count(revision at) const noexcept {
    return last_revision_ == at ? last_revision_event_count_ : 0;
  }

private:
  std::size_t next_matching_event_index(const store_model& store) const;

  kv::watch_begin request_;
  std::size_t next_event_index_ = 0; ///< The position in the model's event list.
  revision last_revision_{};         ///< The revision of the latest received event.
  std::size_t last_revision_event_count_ = 0;
};

} // namespace quorate::sim
