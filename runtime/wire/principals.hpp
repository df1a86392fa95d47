// Who asks, on a connection. Nodes and operators may name anybody, since they may do everything
// themselves. A client is who its certificate says, whatever it names.
//
// Thread safety: free functions without shared state.
#pragma once

#include "messages/watch.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/messages.hpp"

#include <string>

namespace quorate::wire {

/// Before watches leave: their principals go where a connection carries them.
void gather_principals(kv::watch_calls& x);

/// Gives a request for the store, or watches, the principals that count. `knows_rights` false: the
/// sender is a node of an older build, which would serve clients of etcd without asking who they
/// are.
void settle_principals(message& x, peer_role role, const std::string& name, bool knows_rights);

} // namespace quorate::wire
