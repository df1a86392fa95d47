// The times at which entities have to be woken. This is all that a process keeps in memory of a
// passivated entity. An entry that is too early only costs a load, because the store decides what
// is delivered.
//
// Thread safety: not thread-safe. Complexity: O(log entries) per entry.
#pragma once

#include "runtime/durable/effects.hpp"
#include "runtime/durable/packed_set.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace quorate::durable {

/// An entity's shard and key.
using address = std::pair<std::uint32_t, std::string>;

/// Only reminders use the wall clock, so that a step of that clock delays no message.
class agenda {
public:
  struct wakeup {
    address entity;
    bool reads_inbox = false;
    std::uint64_t waiting_since_ms = 0; ///< Steady time.
  };

  agenda() = default;
  agenda(const agenda&) = delete;
  agenda& operator=(const agenda&) = delete;

  /// Sets the time of the entity's earliest reminder; `never` if it has no reminders.
  void set_reminder(const address& entity, std::uint64_t wall_ms);
  /// Wakes the entity for its reminders no later than at `wall_ms`.
  void hint_reminder(const address& entity, std::uint64_t wall_ms);
  /// Wakes the entity for its inbox and its due reminders no later than at `steady_ms`.
  void hint_deliveries(const address& entity, std::uint64_t steady_ms,
                       std::uint64_t waiting_since_ms);
  void remove_shard(std::uint32_t shard);

  /// Returns the time until the next entry is due: zero if it is due, or `never`.
  std::uint64_t due_in_ms(instant now) const noexcept;
  /// Returns a wall time, or `never`.
  std::uint64_t earliest_reminder_ms() const noexcept;
  /// Removes and returns a due entry, which must exist. Reminders and inboxes take turns, so that
  /// reminders that are due together delay no message.
  wakeup pop(instant now);
  /// Removes and returns the entity's entry, if its inbox is due.
  std::optional<wakeup> pop_inbox(const address& entity, instant now);
  /// Returns the entry of the oldest due or blocked delivery, or else an entry that waits since
  /// `now`.
  wakeup oldest(instant now) const;
  /// Returns whether the entity will be woken for its inbox.
  bool has_inbox(const address& entity) const {
    return inboxes_.count(entity) != 0;
  }
  std::size_t size() const noexcept {
    return reminders_.size() + inboxes_.size() - inboxes_with_reminder_;
  }
  /// Estimates the memory.
  std::size_t bytes() const noexcept;

private:
  /// Every passivated entity may have a reminder, so this header and the key are one allocation.
  struct reminder {
    std::uint64_t wall_ms;
    std::uint32_t shard;
    std::uint32_t key_size;

    std::string_view key() const noexcept {
      return {reinterpret_cast<const char*>(this + 1), key_size};
    }
  };
  struct reminder_deleter {
    void operator()(reminder* x) const noexcept {
      ::operator delete(x);
    }
  };
  using owned_reminder = std::unique_ptr<reminder, reminder_deleter>;
  using address_view = std::pair<std::uint32_t, std::string_view>;
  struct address_of {
    address_view operator()(const owned_reminder& x) const noexcept {
      return {x->shard, x->key()};
    }
  };
  struct time_of {
    auto operator()(const reminder* x) const noexcept {
      return std::tuple{x->wall_ms, x->shard, x->key()};
    }
  };

  struct times {
    std::uint64_t steady_ms = never;
    std::uint64_t waiting_since_ms = never;
  };
  using entry = std::map<address, times>::iterator;

  /// The entries for which `Time` isn't `never`, ordered by that time.
  template <std::uint64_t times::*Time>
  struct index {
    struct earlier {
      bool operator()(entry a, entry b) const noexcept {
        return a->second.*Time != b->second.*Time ? a->second.*Time < b->second.*Time
                                                  : a->first < b->first;
      }
    };

    void set(entry changed, std::uint64_t time_ms) {
      if (changed->second.*Time == time_ms)
        return;
      entries.erase(changed);
      changed->second.*Time = time_ms;
      if (time_ms != never)
        entries.insert(changed);
    }
    std::uint64_t earliest_ms() const noexcept {
      return entries.empty() ? never : (*entries.begin())->second.*Time;
    }

    std::set<entry, earlier> entries;
  };

  reminder* find_reminder(const address& entity) const;
  void move_reminder(const address& entity, reminder* known, std::uint64_t wall_ms);
  address earliest_reminder() const;
  entry erase_inbox(entry erased);
  wakeup remove(address entity, instant now);

  packed_set<owned_reminder, address_of> reminders_;
  packed_set<const reminder*, time_of> by_wall_time_;
  std::size_t reminder_bytes_ = 0;
  std::map<address, times> inboxes_;
  std::size_t inboxes_with_reminder_ = 0;
  index<&times::steady_ms> by_steady_time_;
  index<&times::waiting_since_ms> by_age_;
  bool has_popped_reminder_ = false;
};

} // namespace quorate::durable
