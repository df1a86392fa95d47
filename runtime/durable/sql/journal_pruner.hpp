// Deletes the journal's records once no failover can need them, and the expired replies.
//
// A periodic *check* reads the positions and the replication slots. It also notices a failover
// while the set is idle. A record is deleted once every physical slot has received it, and it is
// older than the retention, or the journal exceeds a sixteenth of the store's memory limit. If a
// slot holds back a quarter of that limit, the set's writes are refused. Each host applies these
// limits in proportion to its shards.
//
// Thread safety: not thread-safe. Complexity: O(shards) per event.
#pragma once

#include "runtime/durable/sql/context.hpp"
#include "runtime/durable/sql/journal_writer.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace quorate::durable::sql {

/// Estimates the memory of keys in the store, whose keys and values have `bytes` together.
constexpr std::uint64_t stored_memory(std::uint64_t keys, std::uint64_t bytes) noexcept {
  constexpr std::uint64_t bytes_per_key = 150;
  return bytes + keys * bytes_per_key;
}

class journal_pruner {
public:
  /// The references must outlive the pruner.
  journal_pruner(context& shared, journal_writer& writer) noexcept
    : context_(shared),
      writer_(writer) {
    // nop
  }

  void on_current(std::uint32_t shard);
  void release(std::uint32_t shard) {
    shards_.erase(shard);
  }
  /// Lets the next check delete all records that the slots have received.
  void on_memory_full() noexcept {
    is_store_full_ = true;
    context_.set_changed();
  }

  /// Returns the memory of the owned shards' journals.
  std::uint64_t journal_bytes() const;

  void advance();
  std::uint64_t due_ms() const;

private:
  /// The database had reached the offset at that steady time.
  struct sample {
    std::uint64_t time_ms = 0;
    std::uint64_t offset = 0;
  };
  /// The offsets in one shard's journal.
  struct progress {
    std::uint64_t pruned = 0;
    std::uint64_t prunable = 0;
    std::uint64_t replicated = 0;
    std::uint64_t checked = 0;   ///< The database's position at the last check.
    std::uint64_t candidate = 0; ///< It is replicated once the slots have reached `awaited`.
    std::uint64_t aged = 0;      ///< The records up to here are older than the retention.
    std::deque<sample> ages{};
    std::uint64_t aged_ms = 0; ///< The steady time at which the database had reached `aged`.
    std::optional<replication_state> awaited{};
    std::optional<slowest_slot> slot{};
  };

  std::uint64_t check_due_ms() const;
  std::uint64_t limit_share_bytes() const;
  void check();
  void on_checked(const item_reply& reply, const std::set<std::uint32_t>& verified);
  static void follow_slots(progress& offsets, const replication_state& replication);
  void update_age(progress& offsets) const;
  sample record_end_from(const progress& offsets, std::uint64_t offset) const;
  void choose_prunable();
  bool has_prunable() const;
  void prune();

  context& context_;
  journal_writer& writer_;
  std::map<std::uint32_t, progress> shards_; ///< The owned shards that have been current.
  std::uint64_t memory_limit_bytes_ = default_memory_limit_bytes;
  std::uint64_t checked_ms_ = 0;
  std::uint64_t next_expiry_ms_ = 0;
  std::uint64_t next_use_ms_ = 0;
  std::uint64_t pruned_ms_ = 0; ///< The database had all pruned records at this steady time.
  bool is_urgent_ = false;
  bool is_store_full_ = false;
  bool is_checking_ = false;
  bool is_pruning_ = false;
  sharding::retry_backoff backoff_;

  /// Applies while the store has no limit, or uses less than 1 % of its limit.
  static constexpr std::uint64_t default_memory_limit_bytes = std::uint64_t{4} << 30;
};

} // namespace quorate::durable::sql
