// The times at which entities have to be woken. This is all that a process keeps in memory of a
// passivated entity. An entry that is too early only costs a load, because the store decides what
// is delivered.
//
// Thread safety: not thread-safe. Complexity: O(log entries) per entry.
#pragma once

#include "runtime/client/sharding/request.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace quorate::durable {

using sharding::never;

/// An entity's shard and key.
using address = std::pair<std::uint32_t, std::string>;

/// All times are Unix milliseconds.
class agenda {
public:
  struct wakeup {
    address entity;
    bool has_messages = false;
  };

  agenda() = default;
  agenda(const agenda&) = delete;
  agenda& operator=(const agenda&) = delete;

  /// Sets the time of the entity's earliest reminder; `never` if it has no reminders.
  void set_reminder(const address& entity, std::uint64_t due_ms);
  /// Wakes the entity for its reminders no later than at `due_ms`.
  void hint_reminder(const address& entity, std::uint64_t due_ms);
  /// Wakes the entity for its inbox no later than at `due_ms`.
  void hint_messages(const address& entity, std::uint64_t due_ms);
  void remove_shard(std::uint32_t shard);

  std::uint64_t earliest_ms() const noexcept {
    return order_.empty() ? never : (*order_.begin())->second.due_ms();
  }
  /// Removes and returns the earliest entry, which must exist.
  wakeup pop();
  std::size_t size() const noexcept {
    return entries_.size();
  }

private:
  struct times {
    std::uint64_t reminder_ms = never;
    std::uint64_t messages_ms = never;

    std::uint64_t due_ms() const noexcept {
      return std::min(reminder_ms, messages_ms);
    }
  };
  using entry = std::map<address, times>::iterator;
  struct earlier {
    bool operator()(entry a, entry b) const noexcept {
      return a->second.due_ms() != b->second.due_ms() ? a->second.due_ms() < b->second.due_ms()
                                                      : a->first < b->first;
    }
  };

  template <class Change>
  void update(const address& entity, Change change);

  std::map<address, times> entries_;
  std::set<entry, earlier> order_;
};

} // namespace quorate::durable
