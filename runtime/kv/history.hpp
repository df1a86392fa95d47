// What was: every change of a key since some moment, and the way back to what the key had before.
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

/// What a key has, or had.
struct content {
  stored_value value;
  revision modified{}; ///< None: the key has no value.
  revision created{};
  std::uint64_t version = 0;
  lease_id lease{};
  std::uint64_t hash = 0; ///< What it adds to the store's sum: never computed twice.

  explicit operator bool() const noexcept {
    return static_cast<bool>(modified);
  }
};

/// Numbers the events of one replica, from 1. Not replicated: a loaded image begins anew.
using event_number = std::uint64_t;

struct key_state {
  content current;
  event_number newest_event = 0; ///< Of its events. Lower than `history::first()`: it has none any
                                 ///< more.
};

/// A key with its state. It stays where it is while the map that holds it changes.
using key_map = std::map<std::string, key_state, std::less<>>;
using key_entry = key_map::value_type;

// With the 32 bytes of a tree's node, this fills a block of 128; allocators' next size is 160.
static_assert(sizeof(key_state) <= 64);

struct event {
  const key_entry* key = nullptr;
  content before; ///< What the key had.
  revision rev{};
  std::uint32_t key_bytes = 0; ///< Of the key, which is likely far from the caches when this goes.
  bool erased = false;         ///< The key has nothing after it.
  /// How many events before this one is the same key's previous; 0: there was none. There is no
  /// memory for 2^32 events.
  std::uint32_t previous_distance = 0;
  /// Likewise the next. 0: the key still has what this event gave it, or nobody has asked yet: a
  /// put doesn't touch the event before it, which is far from the caches.
  mutable std::uint32_t next_distance = 0;
  std::uint64_t hash_sum = 0; ///< Of all events up to this one, modulo 2^64.
  std::uint64_t byte_sum = 0;
};

/// The events in order, each with what it replaced: what it made stands in the event after it, or
/// in the key itself. So nothing is kept twice.
///
/// Thread safety: none. Complexity: O(1), unless stated.
class history {
public:
  /// The oldest event, or the next one if there is none.
  event_number first() const noexcept {
    return first_;
  }
  /// One more than the newest.
  event_number end() const noexcept {
    return end_;
  }
  bool contains(event_number number) const noexcept {
    return number >= first_ && number < end();
  }
  const event& event_at(event_number number) const {
    return (*blocks_[number / block_events - first_ / block_events])[number % block_events];
  }

  /// The event before that one of the same key, which may have been dropped; 0: it had none.
  event_number previous(event_number number) const {
    const auto back = event_at(number).previous_distance;
    return back == 0 ? 0 : number - back;
  }

  /// What that event made of its key. O(1), but for the first of a row of calls, which is O(events
  /// of the key since).
  const content& content_after(event_number number) const {
    const auto& recorded = event_at(number);
    if (recorded.key->second.newest_event == number)
      return recorded.key->second.current;
    if (recorded.next_distance == 0)
      content_before(*recorded.key, number);
    return event_at(number + recorded.next_distance).before;
  }

  /// What the key had before `since`, and all events from there on. O(events of the key since),
  /// which are added to `steps`.
  const content& content_before(const key_entry& key, event_number since, std::size_t& steps) const;
  const content& content_before(const key_entry& key, event_number since) const {
    std::size_t steps = 0;
    return content_before(key, since, steps);
  }

  /// The first event at that revision or a later one. O(log (events from there on)).
  event_number first_at_or_after(revision rev) const;

  /// The key has been given its new content. It had `before`.
  void add(key_entry& key, content before, revision at);

  /// As `add`, with events of an image: keys have by now what the last ones gave them. `sum_up` is
  /// called after the last event, O(events).
  void restore(key_entry& key, content before, revision at, bool erased);
  void recompute_sums();

  /// These events are looked at next: the first so many bytes of their values are fetched from
  /// memory at once, and not one after another. Changes nothing. O(count).
  void prefetch(event_number from, std::size_t count, std::size_t value_bytes_max) const;

  /// Forgets the oldest event.
  void drop_first();

  /// The sums over all events that were ever added, up to the one before `which`.
  std::uint64_t hash_sum_before(event_number number) const;
  std::uint64_t byte_sum_before(event_number number) const;

  /// Keys and replaced values that it keeps in memory.
  std::uint64_t held_bytes() const noexcept {
    return held_bytes_;
  }
  /// An event without its key and value, at most: a long value keeps the rest of its command.
  static constexpr std::uint64_t event_overhead_bytes = 262;

private:
  /// They are made and freed in the same order, so a block that was emptied is the next to fill.
  static constexpr std::size_t block_events = 64;
  using block = std::array<event, block_events>;

  event& get(event_number number) {
    return const_cast<event&>(std::as_const(*this).event_at(number));
  }
  void append(key_entry& key, content before, revision rev, bool erased);
  void compute_sums(event_number number, const content& now);

  std::deque<std::unique_ptr<block>> blocks_; ///< The first one has the oldest event.
  std::unique_ptr<block> spare_;
  event_number first_ = 1;
  event_number end_ = 1;
  std::uint64_t dropped_hash_sum_ = 0;
  std::uint64_t dropped_byte_sum_ = 0;
  std::uint64_t held_bytes_ = 0;
};

} // namespace quorate::kv
