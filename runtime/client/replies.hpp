// Helpers that interpret a node's replies for `caller`.
//
// Thread safety: free functions without shared state.
#pragma once

#include "runtime/client/caller.hpp"

namespace quorate::client_side {

/// Returns the node's or the operation's error in a reply, or null.
const error* find_reply_error(const reply_content& reply);

/// Returns the outcome of a write that was applied or rejected by its session, and `none` for other
/// replies.
errc write_outcome_of(const reply_content& reply);

/// Returns whether the reply is for a retried transaction that wrote nothing, and whose read
/// results the session no longer has.
bool is_evicted_read_only_reply(const reply_content& reply);

/// Converts a wire reply to the result for the user.
client_reply to_client_reply(reply_content reply);

} // namespace quorate::client_side
