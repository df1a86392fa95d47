// Restricts a shard set to *qualified* processes, such as hosts with a database (ADR 64).
//
// A process of any release joins only if the stored layout is its own, or the set has no members. A
// restricted set therefore has a suffix in its layout, and a permanent key among its members for
// each restriction.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "runtime/sharding/keys.hpp"

#include <vector>

namespace quorate::sharding {

/// Returns the reads that `restrict_set` needs, which must run in one transaction.
std::vector<kv::txn_step> restriction_queries(const shard_keys& keys);

/// Returns the conditions and steps that admit only the processes that are qualified for
/// `restriction::sql`. A set without a stored layout gets `initial`. Errors: `precondition_failed`,
/// naming a member that isn't qualified.
result<kv::txn_block> restrict_set(const shard_keys& keys, const std::vector<kv::record>& records,
                                   shard_layout initial);
/// Returns the conditions and steps that admit all processes.
kv::txn_block lift_restriction(const shard_keys& keys, const std::vector<kv::record>& records,
                               shard_layout initial);

} // namespace quorate::sharding
