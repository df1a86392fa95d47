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
  explicit expected_events(kv::watch_begin what) : what_(std::move(what)) {
    // nop
  }

  /// The first one is of that revision, or later.
  void begin_at(revision from, const store_model& store) {
    seen_ = store.first_event(from);
  }
  /// Fails unless that is the next one.
  void take(const kv::watch_event& said, const store_model& store);
  /// Fails unless all that happened before `next` was told.
  void require_complete(revision next, const store_model& store);

  bool were_all_told(const store_model& store) const {
    return next_wanted(store) == store.events().size();
  }
  /// How many were told of that revision, if the last one is of it.
  std::size_t told_of(revision at) const noexcept {
    return last_ == at ? of_last_ : 0;
  }

private:
  std::size_t next_wanted(const store_model& store) const;

  kv::watch_begin what_;
  std::size_t seen_ = 0; ///< Of all that ever happened, up to there.
  revision last_{};      ///< Of the newest event that was told, with how many of it were.
  std::size_t of_last_ = 0;
};

} // namespace quorate::sim
