// The entities of a host's shards whose states are in the store, on their way from a change through
// the export to the eviction. The table holds no states, so an outage of the database costs the
// host little memory.
//
// Thread safety: not thread-safe. Complexity: O(log entities) per entity.
#pragma once

#include "runtime/durable/agenda.hpp"
#include "runtime/durable/database/entity_database.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>

namespace quorate::durable {

enum class resident_stage : std::uint8_t {
  changed,   ///< In the order of the first unexported change.
  inherited, ///< Found by a scan, and perhaps exported by another session. The newest first.
  refused,   ///< The database refuses the entity's partition.
  set_aside, ///< The database refuses the entity's row or its JSON. In the order of the attempts.
  exporting,
  exported, ///< In the order of the export or the last use.
  evicting,
};

/// An acknowledged export of the current session.
struct export_stamp {
  std::uint64_t sequence = 0;
  revision read_at{}; ///< The export has required the marks that the store had at this revision.
};

struct resident {
  const address* location = nullptr;
  resident_stage stage{};
  std::uint64_t since_ms = 0; ///< When the oldest unexported change was made, or the idle time
                              ///< began.
  revision stored{};          ///< The last revision read from the store; zero if the key is absent.
  row_version exported{};     ///< The row that the current session has exported.
  export_stamp saved_by{};
  /// The earliest due time of the reminders that leave the store with the state, or `never`.
  std::uint64_t reminder_ms = never;
  std::uint64_t reminder_set_ms = 0; ///< See `delivery_clock::last_set_ms`.
  std::uint32_t bytes = 0; ///< The `stored_memory` that the eviction frees. Set by `set_bytes`.
  bool is_tombstone = false;
  bool has_changed_again = false; ///< While `exporting` or `evicting`.
};

class resident_table {
public:
  using queue = std::list<resident>;

  queue& operator[](resident_stage stage) noexcept {
    return queues_[static_cast<std::size_t>(stage)];
  }
  const queue& operator[](resident_stage stage) const noexcept {
    return queues_[static_cast<std::size_t>(stage)];
  }

  resident* find(const address& location) {
    const auto found = index_.find(location);
    return found != index_.end() ? &*found->second : nullptr;
  }
  bool is_stored(const address& location) const {
    const auto found = index_.find(location);
    return found != index_.end() && found->second->stored;
  }
  /// Returns the sum of all `resident::bytes`.
  std::uint64_t bytes() const noexcept {
    return bytes_;
  }
  void set_bytes(resident& entity, std::uint64_t bytes) noexcept {
    bytes_ = bytes_ - entity.bytes + bytes;
    entity.bytes = static_cast<std::uint32_t>(bytes);
  }
  /// Requires that the table lacks the entity.
  resident& add(const address& location, resident_stage stage, std::uint64_t now_ms) {
    auto& added = (*this)[stage];
    const auto position = added.insert(added.end(), {nullptr, stage, now_ms});
    position->location = &index_.emplace(location, position).first->first;
    return *position;
  }
  void move_to_back(resident& entity, resident_stage stage) {
    splice(entity, stage, (*this)[stage].end());
  }
  void move_to_front(resident& entity, resident_stage stage) {
    splice(entity, stage, (*this)[stage].begin());
  }
  void remove(const resident& entity) {
    erase(index_.find(*entity.location));
  }
  void remove_shard(std::uint32_t shard) {
    auto next = index_.lower_bound({shard, {}});
    while (next != index_.end() && next->first.first == shard)
      erase(next++);
  }

private:
  using index = std::map<address, queue::iterator>;

  void splice(resident& entity, resident_stage stage, queue::iterator position) {
    (*this)[stage].splice(position, (*this)[entity.stage], index_.at(*entity.location));
    entity.stage = stage;
  }
  void erase(index::iterator entry) {
    bytes_ -= entry->second->bytes;
    (*this)[entry->second->stage].erase(entry->second);
    index_.erase(entry);
  }

  index index_;
  std::uint64_t bytes_ = 0;
  std::array<queue, static_cast<std::size_t>(resident_stage::evicting) + 1> queues_;
};

} // namespace quorate::durable
