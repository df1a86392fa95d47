// Converts keys, ranges and transactions between the public types and those of `messages/`.
//
// Thread safety: free functions without shared state. Complexity: O(bytes).
#pragma once

#include "quorate/txn.hpp"
#include "quorate/watch.hpp"
#include "messages/txn.hpp"
#include "messages/watch.hpp"

namespace quorate::api {

kv::key_range to_message(const key_range& x);
kv::range_query to_message(const range_request& request);
/// Flattens nested transactions into blocks of a single transaction.
kv::txn to_message(const txn& transaction);
kv::put_step to_message(put_request x);
kv::erase_step to_message(const erase_request& x);
kv::consistency to_message(read_level x);
kv::comparison to_message(const comparison& x);

key_value to_public(kv::record x);
range_result to_public(kv::range_result x, revision at);
/// `store_revision` is the store's revision after the transaction.
txn_result to_public(kv::txn_result result, revision store_revision);
key_event to_public(kv::watch_event event);

} // namespace quorate::api
