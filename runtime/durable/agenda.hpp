// The times at which entities have to be woken. This is all that a process keeps in memory of a
// passivated entity. An entry that is too early only costs a load, because the store decides what
// is delivered.
//
// Thread safety: not thread-safe. Complexity: O(log entries) per entry.
#pragma once

#include "runtime/durable/effects.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::durable {

using sharding::never;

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
    const auto found = entries_.find(entity);
    return found != entries_.end() && found->second.steady_ms != never;
  }
  std::size_t size() const noexcept {
    return entries_.size();
  }

private:
  struct times {
    std::uint64_t wall_ms = never;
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

  entry update(entry changed, times next);
  wakeup remove(entry first, instant now);

  std::map<address, times> entries_;
  index<&times::wall_ms> by_wall_time_;
  index<&times::steady_ms> by_steady_time_;
  index<&times::waiting_since_ms> by_age_;
  bool has_popped_reminder_ = false;
};

} // namespace quorate::durable
