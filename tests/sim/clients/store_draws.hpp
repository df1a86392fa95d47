// What clients ask of many keys: ranges and transactions, drawn.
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

/// Few keys get most of the traffic.
std::string random_key(base::random& rng, const workload& in);
kv::key_range random_key_range(base::random& rng, const workload& load);
/// Now or then, also where there is nothing any more, or not yet.
kv::range_query random_query(base::random& rng, const workload& load, const store_model& store);
/// From now on, or from what was acknowledged last. Without an id.
kv::watch_begin random_watch(base::random& rng, const workload& load);
/// One that is valid. Values are new in the whole run.
kv::txn random_txn(base::random& rng, workload& load, const store_model& store);

kv::comparison random_comparison(base::random& rng, const workload& in, const store_model& store);

} // namespace quorate::sim
