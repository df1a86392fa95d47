// Feeds the keys of all queues to the leader's indexes: first a scan of the store, then the store's
// events. Both proceed in bounded steps, so a new leader serves other requests during the scan.
//
// The receiver always gets a key's present content. So a key that is fed twice, by the scan and by
// an event, does no harm.
//
// Thread safety: not thread-safe. Complexity: O(keys) per step.
#pragma once

#include "runtime/kv/store.hpp"
#include "runtime/queues/keys.hpp"

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

namespace quorate::queues {

class key_feed {
public:
  /// Receives a key with its current and previous content. `before` is null during the initial
  /// scan.
  using key_receiver = std::function<void(const parsed_key& key, const kv::key_version& now,
                                          const kv::key_version* before)>;

  explicit key_feed(const kv::store& store);

  /// Feeds up to `count_max` events. Returns false if the store has dropped an event that wasn't
  /// fed: the receiver must then start again with a new feed.
  bool feed_events(const kv::store& store, std::size_t count_max, const key_receiver& receive);
  /// Continues the initial scan of the store, passing up to `count_max` keys to `receive`.
  void scan(const kv::store& store, std::size_t count_max, const key_receiver& receive);

  bool is_scan_complete() const noexcept {
    return !next_scan_key_;
  }
  /// Returns whether the scan is complete and all events have been passed to the receiver.
  bool is_caught_up(const kv::store& store) const {
    return is_scan_complete() && !store.has_unfinished_txn()
           && next_event_ == store.events_end_number();
  }

private:
  kv::event_number next_event_;
  std::optional<std::string> next_scan_key_;
};

} // namespace quorate::queues
