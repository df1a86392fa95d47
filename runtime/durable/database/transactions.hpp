// Builds store transactions with more steps than one block may have, and reads their results.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/client/store_request.hpp"

#include <cstddef>
#include <vector>

namespace quorate::durable {

/// The number of blocks with one condition and one step that fit into `grouped_txn`.
inline constexpr std::size_t grouped_blocks_max = 300;

/// Returns a transaction that runs each of `blocks` if the conditions of `root` hold.
sharding::request grouped_txn(kv::txn_block root, std::vector<kv::txn_block> blocks);
/// Returns a linearizable read of up to 1,010 ranges at one revision.
sharding::request grouped_read(const std::vector<kv::txn_step>& queries);

/// Returns all records in the reply to `grouped_read`.
result<std::vector<kv::record>> records_in(const sharding::store_response& reply);
/// Returns whether the root conditions of a transaction have held.
result<bool> has_succeeded(sharding::store_response reply);

} // namespace quorate::durable
