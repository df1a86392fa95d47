// What one watch has to be told: each change of its keys once and in order, compared with the log.
//
// Thread safety: none. Complexity: O(events since the last one).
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

  /// The first one is of that revision, or later.
  void begin_at(revision from, const store_model& store) {
    seen_ = store.first_event(from);
  }
  /// Fails unless that is the next one.
  void check_next(const kv::watch_event& received, const store_model& store);
  /// Fails unless all that happened before `next` was told.
  void require_complete(revision next, const store_model& store);

  bool all_received(const store_model& store) const {
    return next_matching(store) == store.events().size();
  }
  /// How many were told of that revision, if the last one is of it.
  std::size_t received_count(revision at) const noexcept {
    return last_revision_ == at ? last_revision_events_ : 0;
  }

private:
  std::size_t next_matching(const store_model& store) const;

  kv::watch_begin request_;
  std::size_t seen_ = 0;     ///< Of all that ever happened, up to there.
  revision last_revision_{}; ///< Of the newest event that was told, with how many of it were.
  std::size_t last_revision_events_ = 0;
};

} // namespace quorate::sim
