// What a transaction may be, before anybody looks at the store.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"

#include <algorithm>

namespace quorate::kv {

/// Whether `is(step)` holds for some step, whichever branch it is in.
template <class Predicate>
bool has_step(const txn& transaction, Predicate predicate) {
  return std::any_of(transaction.blocks.begin(), transaction.blocks.end(), [&](const txn_block& x) {
    return std::any_of(x.then.begin(), x.then.end(), predicate)
           || std::any_of(x.otherwise.begin(), x.otherwise.end(), predicate);
  });
}

/// Whether some step may change something.
bool has_writes(const txn& transaction);

/// By etcd's rule, a transaction changes a key once at most: no two puts of a key, and no erasure
/// that covers one, in steps that may both be taken. As in etcd, an erasure without an upper bound
/// may cover a put, unless the put keeps the key's value or lease.
///
/// Errors: `duplicate_key`; `invalid_argument` for too many steps or comparisons, those of the
/// blocks around counted, and for blocks that aren't named by one earlier step each; those of keys
/// and values; `value_too_large` beyond `limits::request_bytes_max`. O(steps²), and steps are few.
result<void> check_txn(const txn& transaction);

} // namespace quorate::kv
