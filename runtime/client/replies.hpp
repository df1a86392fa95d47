// What a reply says to the caller that asked.
//
// Thread safety: free functions without shared state.
#pragma once

#include "runtime/client/caller.hpp"

namespace quorate::client_side {

/// The error inside a reply, if it is one: the node's own, or that of the operation.
const error* error_in(const reply_content& reply);

/// How a write ended that was carried out, or refused by its session; else `none`.
errc outcome_in(const reply_content& reply);

/// Whether it is that of a transaction which was done before and changed nothing, without what the
/// transaction has read.
bool is_evicted_read_only_reply(const reply_content& reply);

/// What the user gets of it.
client_reply to_client_reply(reply_content reply);

} // namespace quorate::client_side
