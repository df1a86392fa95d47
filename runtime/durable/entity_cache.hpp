// Counts the memory of a set's activations, and keeps it within the set's share of the process's
// memory budget (ADR 55). Beyond the share, in this order:
//
// 1. Idle entities are passivated, the least recently used first.
// 2. Loads of rows wait until the busy entities with many rows have completed their work.
// 3. Such an entity that keeps getting new work *yields*: it drops its rows, and loads them again
//    after the waiting loads.
//
// A loaded state is copied several times until its changes are durable, and its size is unknown
// before. So loads of states have a window: they wait for the first work of earlier loads.
//
// Thread safety: not thread-safe. Complexity: O(log entities) per call, unless stated otherwise.
#pragma once

#include "runtime/durable/activation.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <set>
#include <vector>

namespace quorate::durable {

class entity_cache {
public:
  entity_cache(std::size_t idle_bytes_max, std::uint64_t idle_timeout_ms, std::size_t share_bytes)
    : idle_bytes_max_(idle_bytes_max),
      idle_timeout_ms_(idle_timeout_ms),
      share_bytes_(share_bytes) {
    // nop
  }

  void set_share(std::size_t bytes) noexcept {
    share_bytes_ = bytes;
  }

  /// Updates the estimate of the entity's memory.
  void measure(activation& entity);
  void on_loaded(activation& entity);
  /// Returns whether a loaded entity may run its next task. If not, it is yielding.
  bool take_turn(activation& entity);
  /// O(dead-lettered reminders).
  void add_idle(activation& entity, std::uint64_t now_ms);
  /// Does nothing unless the entity is idle.
  void remove_idle(activation& entity);
  /// Precedes the destruction of the activation.
  void remove(activation& entity);

  /// Returns the yielding entities that have no uncommitted changes, and ends their yielding.
  std::vector<activation*> take_yielded();
  /// Drops the rows of an entity that has yielded.
  void unload(activation& entity);
  /// Returns an idle entity that the caller must passivate, or null.
  activation* next_to_passivate(std::uint64_t now_ms);
  /// Returns how many pages of rows may be in flight. Beyond the share, O(busy entities).
  std::size_t row_pages_max() const;
  /// Returns how many states may be in flight. With a full window, O(entities in the window).
  std::size_t state_loads_max() const;
  /// Returns the steady time of the next idle timeout.
  std::uint64_t due_ms() const noexcept;

  std::size_t bytes() const noexcept {
    return bytes_;
  }
  std::size_t share_bytes() const noexcept {
    return share_bytes_;
  }
  std::size_t idle_bytes() const noexcept {
    return idle_bytes_;
  }
  std::size_t idle_count() const noexcept {
    return idle_.size();
  }
  /// Counts the entities that were passivated, or have yielded, because of the share.
  std::uint64_t displaced_total() const noexcept {
    return displaced_total_;
  }

private:
  struct counted_entity {
    activation* entity = nullptr;
    std::size_t bytes = 0;
  };

  std::size_t limit_bytes() const noexcept;
  std::size_t busy_bytes() const noexcept {
    return bytes_ - idle_bytes_;
  }
  bool has_many_rows(const activation& entity) const noexcept;
  void leave_window(const activation& entity);

  const std::size_t idle_bytes_max_;
  const std::uint64_t idle_timeout_ms_;
  std::size_t share_bytes_;
  std::list<activation*> idle_;            ///< The least recently used entity first.
  std::set<const activation*> large_busy_; ///< Not idle, and with many rows. In no useful order.
  std::map<activation_id, counted_entity> yielding_;
  std::map<activation_id, counted_entity> window_; ///< Still at the work for which they were
                                                   ///< loaded.
  const activation* largest_ = nullptr;            ///< May be null, or outdated.
  std::size_t bytes_ = 0;
  std::size_t idle_bytes_ = 0;                              ///< A part of `bytes_`.
  std::size_t decoded_bytes_ = 0;                           ///< A part of `idle_bytes_`.
  std::size_t yielding_bytes_ = 0;                          ///< The sum of `yielding_`.
  std::size_t window_bytes_ = 0;                            ///< The sum of `window_`.
  std::size_t expected_state_bytes_ = std::size_t{1} << 20; ///< Follows the recent loads.
  std::uint64_t displaced_total_ = 0;
};

} // namespace quorate::durable
