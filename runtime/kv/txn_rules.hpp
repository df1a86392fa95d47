// Validates transactions independently of the store's state.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"

#include <algorithm>

namespace quorate::kv {

/// Returns true if any step in any branch satisfies `predicate`.
template <class Predicate>
bool any_step_matches(const txn& transaction, Predicate predicate) {
  return std::any_of(transaction.blocks.begin(), transaction.blocks.end(), [&](const txn_block& x) {
    return std::any_of(x.then.begin(), x.then.end(), predicate)
           || std::any_of(x.otherwise.begin(), x.otherwise.end(), predicate);
  });
}

/// Returns true if any step is a put or a deletion.
bool has_writes(const txn& transaction);

/// Enforces etcd's rule that a transaction changes a key at most once: steps that can both execute
/// must not put the same key, or put and delete it. There are two exceptions, as in etcd. A
/// deletion without an upper bound may cover a put, except for a later put that keeps the key's
/// value or lease. A deletion in a nested block may cover a put in an earlier nested block.
///
/// Errors: `duplicate_key`; `invalid_argument` for too many steps or comparisons (counting
/// enclosing blocks), or if the blocks don't form a tree; key and value errors; `value_too_large`
/// beyond `limits::request_bytes_max`. O(steps^2), and steps are few.
result<void> check_txn(const txn& transaction);

} // namespace quorate::kv
