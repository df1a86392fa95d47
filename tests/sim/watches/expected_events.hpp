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
  void begin_at(revision from, const store_model& store) {
    seen_ = store.first_event(from);
  }
  /// Fails unless `received` is the next expected event.
  void check_next(const kv::watch_event& received, const store_model& store);
  /// Fails unless all events before revision `next` were received.
  void require_complete(revision next, const store_model& store);

  bool all_received(const store_model& store) const {
    return next_matching(store) == store.events().size();
  }
  /// Returns the number of events received for revision `at`, or 0 unless it is the latest
  /// received.
  std::size_t received_count(revision at) const noexcept {
    return last_revision_ == at ? last_revision_events_ : 0;
  }

private:
  std::size_t next_matching(const store_model& store) const;

  kv::watch_begin request_;
  std::size_t seen_ = 0;     ///< The position in the model's event list.
  revision last_revision_{}; ///< The revision of the latest received event.
  std::size_t last_revision_events_ = 0;
};

} // namespace quorate::sim
