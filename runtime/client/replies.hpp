// Helpers that interpret a node's replies for `caller`.
//
// Thread safety: free functions without shared state.
#pragma once

#include "runtime/client/caller.hpp"

namespace quorate::client_side {

/// Returns the node's or the operation's error in a reply, or null.
const error* find_reply_error(const reply_content& reply);

/// Returns the outcome code of a reply to a write, or `errc::none` for any other reply.
errc write_outcome_of(const reply_content& reply);

/// Returns whether this is the reply to a retried transaction that wrote nothing and whose read
/// results were evicted from the session's reply cache.
bool is_evicted_read_only_reply(const reply_content& reply);

/// Converts a wire reply to the result for the user.
client_reply to_client_reply(reply_content reply);

} // namespace quorate::client_side
