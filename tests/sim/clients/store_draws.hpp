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
std::string draw_key(base::random& from, const workload& in);
kv::key_range draw_keys(base::random& from, const workload& in);
/// Now or then, also where there is nothing any more, or not yet.
kv::range_query draw_query(base::random& from, const workload& in, const store_model& store);
/// From now on, or from what was acknowledged last. Without an id.
kv::watch_begin draw_watch(base::random& from, const workload& in);
/// One that is valid. Values are new in the whole run.
kv::txn draw_txn(base::random& from, workload& in, const store_model& store);

kv::comparison draw_comparison(base::random& from, const workload& in, const store_model& store);

} // namespace quorate::sim
