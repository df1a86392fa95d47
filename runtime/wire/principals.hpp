// Determines the principal of a request on a connection. Nodes and operators may act as any user,
// since they have all permissions. A client is always the user in its certificate. Without TLS, a
// peer that isn't a node has no user.
//
// Thread safety: free functions without shared state.
#pragma once

#include "messages/watch.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/messages.hpp"

#include <string_view>

namespace quorate::wire {

/// Copies each watch's principal to the batch's serialized list. Call before sending.
void collect_watch_principals(kv::watch_request_batch& batch);

struct request_sender {
  peer_role role = peer_role::client;
  std::string_view name;
  bool over_tls = false;
};

/// Replaces the principals claimed in a request or a batch of watches with the principals that the
/// sender is actually allowed to act as.
void resolve_principals(message& request, const request_sender& sender);

} // namespace quorate::wire
