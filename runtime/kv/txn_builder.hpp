// Builds the transactions that quorate itself writes, so that no caller numbers blocks by hand.
//
// Thread safety: not thread-safe.
#pragma once

#include "quorate/types.hpp"
#include "messages/txn.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::txns {

// -- conditions and steps -------------------------------------------------------------------------

kv::comparison key_exists(std::string_view key);
kv::comparison key_absent(std::string_view key);
kv::comparison create_revision_equals(std::string_view key, revision created);
/// Returns a condition that the key was last written at revision `modified`. Revision zero matches
/// an absent key.
kv::comparison mod_revision_equals(std::string_view key, revision modified);
/// Returns a condition that the key is attached to `lease`. Lease zero matches a key that is absent
/// or has no lease.
kv::comparison lease_equals(std::string_view key, lease_id lease);
kv::comparison value_equals(std::string_view key, shared_bytes value);

kv::txn_step put(std::string key, shared_bytes value, lease_id lease = {});
kv::txn_step erase(std::string_view key);
kv::range_query key_value_query(kv::key_range keys);
kv::range_query keys_only_query(kv::key_range keys);
/// Returns a query that finds out whether the range has any key.
kv::range_query first_key_query(kv::key_range keys);

// -- transactions ---------------------------------------------------------------------------------

kv::txn single_block_txn(kv::txn_block block);
/// Returns an if/else-if chain: a transaction that runs the first block whose conditions hold, or
/// else the last block's `otherwise` branch.
kv::txn first_match_txn(std::vector<kv::txn_block> cases);

/// Appends `block` as a step of the block `parent`, and returns its index.
std::size_t nest_block(kv::txn& transaction, std::size_t parent, kv::txn_block block);
/// The number of blocks with one condition and one step that fit into `grouped_txn`.
inline constexpr std::size_t grouped_blocks_max = 300;
/// Returns a transaction that runs each of `blocks` if the conditions of `root` hold.
kv::txn grouped_txn(kv::txn_block root, std::vector<kv::txn_block> blocks);
/// Returns a transaction with up to 1,010 steps, which is more than one block may have.
kv::txn grouped_steps(const std::vector<kv::txn_step>& steps);

/// Builds a transaction from independent steps and nested blocks, all guarded by the same top-level
/// conditions.
class txn_builder {
public:
  txn_builder() {
    transaction_.blocks.emplace_back();
  }

  /// Adds a condition for the whole transaction.
  void add_condition(kv::comparison condition);
  void add(kv::txn_step step);
  void add(kv::txn_block block);
  /// Adds the block `outer`, and nests `inner` at the end of the `then` branch of `outer`.
  void add(kv::txn_block outer, kv::txn_block inner);

  /// Returns true if `steps` more steps and conditions fit within the store's limit.
  bool has_room_for(std::size_t steps) const noexcept;
  bool empty() const noexcept {
    return transaction_.blocks.front().then.empty();
  }
  /// An estimate of the encoded size.
  std::size_t estimated_bytes() const noexcept {
    return estimated_bytes_;
  }
  kv::txn build() && {
    return std::move(transaction_);
  }

private:
  void append_nested_block(std::size_t parent, kv::txn_block block);

  kv::txn transaction_;
  std::size_t estimated_bytes_ = 0;
};

} // namespace quorate::txns
