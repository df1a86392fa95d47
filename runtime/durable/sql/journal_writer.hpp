// Takes a batch of `group_commit` through both systems: turns its changes of items into a journal
// record per shard, and applies those records after the store has committed them.
//
// Thread safety: not thread-safe. Complexity: linear in the batch.
#pragma once

#include "runtime/durable/sql/context.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace quorate::durable {
struct change_set;
} // namespace quorate::durable

namespace quorate::durable::sql {

class journal_writer {
public:
  /// `shared` must outlive the writer.
  explicit journal_writer(context& shared) noexcept : context_(shared) {
    // nop
  }

  /// Returns whether a batch may contain the changes now. If not, they wait, or are refused.
  bool accepts(const change_set& changes) const;
  bool refuses(const change_set& changes) const;
  bool refuses(std::uint32_t shard) const;
  /// While this is set, all changes of items are refused.
  void set_blocked(bool is_blocked) noexcept {
    is_blocked_ = is_blocked;
  }

  /// Returns the steady time from which a batch of that many change sets may start.
  std::uint64_t start_ms(std::size_t count) const noexcept {
    return count < batch_pacing::large_count ? next_batch_ms_ : 0;
  }
  /// Replaces the steps that change items. Forgets the preceding batch.
  void encode(std::vector<kv::txn_step>& steps);
  void on_committed(revision committed);
  /// The store has committed the batch, or will never commit it.
  void on_outcome_unknown();

  /// After `on_committed`, returns false once `has_applied` is final for all shards.
  bool is_applying() const;
  /// Returns whether reads of the shard reflect the batch.
  bool has_applied(std::uint32_t shard) const;

private:
  struct appended_record {
    revision token{};
    position_move move{};
    item_changes changes{};
    bool is_applied = false;
  };

  bool has_items(const change_set& changes) const;
  /// Returns null if the shard has been released since the record was encoded.
  shard_status* status_of(std::uint32_t shard) const;
  void on_applied(const std::vector<std::uint32_t>& shards, const result<item_reply>& reply);

  context& context_;
  std::map<std::uint32_t, appended_record> batch_; ///< By shard.
  bool is_in_flight_ = false;
  std::uint64_t started_ms_ = 0;
  std::uint64_t next_batch_ms_ = 0;
  bool is_blocked_ = false;
};

} // namespace quorate::durable::sql
