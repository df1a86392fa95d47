// Restricts a shard set to *qualified* processes, such as hosts with a database (ADR 47).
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

/// Returns the conditions and steps that restrict the set. Errors: `precondition_failed`, naming a
/// member that isn't qualified.
result<kv::txn_block> restrict_set(const shard_keys& keys, const std::vector<kv::record>& records,
                                   restriction level);
/// Returns the conditions and steps that admit all processes. `records` must have the layout.
kv::txn_block lift_restriction(const shard_keys& keys, const std::vector<kv::record>& records);

} // namespace quorate::sharding
