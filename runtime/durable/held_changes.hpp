// Delays the changes of an entity whose reminders fire in a burst. A transaction writes all of the
// entity's reminders, so it should contain many of those calls, even if their handler is slow.
//
// Thread safety: not thread-safe. Complexity: O(log entities) per change, and O(entities) when a
// delay ends.
#pragma once

#include "runtime/durable/group_commit.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace quorate::durable {

class held_changes {
public:
  static constexpr std::uint64_t delay_ms_max = 100;

  /// `writer` must outlive this object.
  explicit held_changes(group_commit& writer) noexcept : writer_(writer) {
    // nop
  }

  /// Holds the changes behind those of the same activation, unless these have become too large.
  void add(change_set changes, std::uint64_t now_ms);
  /// Stages the activation's changes, if it has any.
  void release(activation_id id);
  void release_due(std::uint64_t now_ms);
  void discard(activation_id id) {
    by_activation_.erase(id);
  }

  /// Returns when `release_due` has to be called.
  std::uint64_t due_ms() const noexcept {
    return by_activation_.empty() ? never : due_ms_;
  }

private:
  struct burst {
    std::uint64_t due_ms = 0;
    std::size_t bytes = 0;
    std::vector<change_set> changes{};
  };

  group_commit& writer_;
  std::map<activation_id, burst> by_activation_;
  std::uint64_t due_ms_ = never; ///< No burst is due earlier.
};

} // namespace quorate::durable
