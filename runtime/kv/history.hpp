// The store's in-memory history: every recent change of a key, with the content that it replaced.
#pragma once

#include "quorate/types.hpp"
#include "runtime/kv/stored_value.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace quorate::kv {

/// One version of a key: its value and metadata.
struct key_version {
  stored_value value;
  revision mod_revision{}; ///< Zero if the key is absent.
  revision create_revision{};
  std::uint64_t version = 0;
  lease_id lease{};
  std::uint64_t hash = 0; ///< Cached contribution to the store's hash.

  explicit operator bool() const noexcept {
    return static_cast<bool>(mod_revision);
  }
};

/// The sequence number of an event in a replica's history, starting at 1. Numbers are local to the
/// replica, and restart when a snapshot is loaded.
using event_number = std::uint64_t;

struct key_state {
  key_version current;
  /// The key's latest event. Less than `history::first_number()` if none of the key's events is
  /// retained.
  event_number newest_event = 0;
};

/// Entries have stable addresses, so events can point to them. Only `store::defragment` moves
/// entries.
using key_map = std::map<std::string, key_state, std::less<>>;
using key_entry = key_map::value_type;
/// A begin and an end iterator.
using entry_range = std::pair<key_map::const_iterator, key_map::const_iterator>;

// Keep `key_state` small: with the key and 32 bytes of tree node, a map entry exactly fills a
// 128-byte allocation, and the allocator's next size class is 160.
static_assert(sizeof(key_state) <= 64);

struct event {
  const key_entry* key = nullptr;
  key_version previous_content; ///< The key's content before this event.
  revision rev{};
  /// The key's length, copied here to avoid a cache miss when the event is freed.
  std::uint32_t key_bytes = 0;
  bool is_deletion = false; ///< The event deleted the key.
  /// Number of events back to the same key's previous event; 0 if none. 32 bits suffice, because
  /// 2^32 events wouldn't fit in memory.
  std::uint32_t previous_event_distance = 0;
  /// Distance to the same key's next event; 0 if none or not yet computed. Computed lazily, so that
  /// a put avoids a cache miss on the previous event.
  mutable std::uint32_t next_event_distance = 0;
  std::uint64_t cumulative_hash = 0; ///< Running sum of event hashes, modulo 2^64.
  std::uint64_t cumulative_bytes = 0;
};

/// An ordered list of events. Each event stores the content that it replaced. The new content is in
/// the key's next event or in the key itself, so nothing is stored twice.
///
/// Thread safety: not thread-safe. Complexity: O(1), unless stated.
class history {
public:
  /// Returns the number of the oldest event, or `end_event_number()` if the history is empty.
  event_number first_event_number() const noexcept {
    return first_event_number_;
  }
  /// Returns the number that the next event will get.
  event_number end_event_number() const noexcept {
    return end_event_number_;
  }
  bool contains(event_number number) const noexcept {
    return number >= first_event_number_ && number < end_event_number();
  }
  const event& event_at(event_number number) const {
    return (*blocks_[number / events_per_block
                     - first_event_number_ / events_per_block])[number % events_per_block];
  }

  /// Returns the same key's previous event, which may have been dropped, or 0 if there was none.
  event_number previous_event_of_key(event_number number) const {
    const auto back = event_at(number).previous_event_distance;
    return back == 0 ? 0 : number - back;
  }

  /// Returns the key's content after the event. O(later events of the key) on the first call, then
  /// O(1).
  const key_version& content_after(event_number number) const {
    const auto& recorded = event_at(number);
    if (recorded.key->second.newest_event == number)
      return recorded.key->second.current;
    if (recorded.next_event_distance == 0)
      content_before(*recorded.key, number);
    return event_at(number + recorded.next_event_distance).previous_content;
  }

  /// Returns the key's content just before event `since`. Walks back through the key's later
  /// events, and adds the number of visited events to `steps`.
  const key_version& content_before(const key_entry& key, event_number since,
                                    std::size_t& steps) const;
  const key_version& content_before(const key_entry& key, event_number since) const {
    std::size_t steps = 0;
    return content_before(key, since, steps);
  }

  /// Returns the first event at or after the revision. O(log later events).
  event_number first_at_or_after(revision rev) const;

  /// Records a change. `key` already holds the new content, which replaced `before`.
  void record_change(key_entry& key, key_version before, revision at);

  /// Adds an event from a snapshot; `key` already holds its final content. After the last event,
  /// call `recompute_running_sums` for each event in order.
  void restore_event(key_entry& key, key_version before, revision at, bool erased);
  void recompute_running_sums(event_number number);

  /// Prefetches up to `value_bytes_max` bytes of the values of `count` events. O(count).
  void prefetch(event_number from, std::size_t count, std::size_t value_bytes_max) const;

  /// Points the key's events to its new entry, and returns their number. O(these events).
  std::size_t on_key_moved(const key_entry& key);

  /// Drops the oldest event.
  void drop_oldest_event();

  /// These functions return the sum of the hashes or sizes of all events before `number`, including
  /// dropped events.
  std::uint64_t hash_sum_before(event_number number) const;
  std::uint64_t byte_sum_before(event_number number) const;

  /// Returns the size of the keys and replaced values of all retained events.
  std::uint64_t retained_bytes() const noexcept {
    return retained_bytes_;
  }
  /// Upper bound on an event's memory use, excluding its key and value. A long value keeps its
  /// whole encoded command alive, so the command's other bytes are included.
  static constexpr std::uint64_t event_overhead_bytes = 262;

private:
  /// Events are stored in blocks of this many. They are freed in FIFO order, so an emptied block
  /// can be reused for the next events.
  static constexpr std::size_t events_per_block = 64;
  using event_block = std::array<event, events_per_block>;

  event& mutable_event_at(event_number number) {
    return const_cast<event&>(std::as_const(*this).event_at(number));
  }
  void append_event(key_entry& key, key_version before, revision rev, bool erased);
  void compute_running_sums(event_number number, const key_version& now);

  std::deque<std::unique_ptr<event_block>> blocks_; ///< Oldest block first.
  std::unique_ptr<event_block> spare_block_;
  event_number first_event_number_ = 1;
  event_number end_event_number_ = 1;
  std::uint64_t dropped_hash_sum_ = 0;
  std::uint64_t dropped_byte_sum_ = 0;
  std::uint64_t retained_bytes_ = 0;
};

} // namespace quorate::kv
