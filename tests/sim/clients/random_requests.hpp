// Generates random ranges, watches and transactions.
//
// Thread safety: functions without shared state.
#pragma once

#include "messages/store.hpp"
#include "messages/watch.hpp"
#include "runtime/base/random.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/models/store_model.hpp"

#include <string>

namespace quorate::sim {

/// The keys of `workload::bulk_keys` have this prefix, and a transaction puts at most this many.
inline constexpr const char* bulk_key_prefix = "bulk/";
inline constexpr std::uint64_t bulk_puts_max = 30;

/// Returns a key from a skewed distribution, so that a few keys get most of the traffic.
std::string random_key(base::random& rng, const workload& in);
kv::key_range random_key_range(base::random& rng, const workload& load);
/// Returns a range query at a current, past, compacted or future revision.
kv::range_query random_range_query(base::random& rng, const workload& load,
                                   const store_model& store);
/// Returns a watch, without an id, that starts now or at the last acknowledged revision.
kv::watch_begin random_watch(base::random& rng, const workload& load);
/// Returns a valid transaction whose values are unique within the run.
kv::txn random_txn(base::random& rng, workload& load, const store_model& store);

kv::comparison random_comparison(base::random& rng, const workload& in, const store_model& store);

} // namespace quorate::sim
