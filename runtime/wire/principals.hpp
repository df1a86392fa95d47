// Who asks, on a connection. Nodes and operators may name anybody, since they may do everything
// themselves. A client is who its certificate says, whatever it names. Without TLS, a peer that
// isn't a node has no user.
//
// Thread safety: free functions without shared state.
#pragma once

#include "messages/watch.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/messages.hpp"

#include <cstdint>
#include <string_view>

namespace quorate::wire {

/// Before watches leave: their principals go where a connection carries them.
void gather_principals(kv::watch_calls& batch);

struct request_sender {
  peer_role role = peer_role::client;
  std::string_view name;
  std::uint16_t feature_level = 0; ///< Of its build.
  bool over_tls = false;
};

/// Whether the sender's requests have no user, whatever principal they name. That includes nodes of
/// older builds, which would serve clients of etcd without authenticating them.
bool is_anonymous(const request_sender& sender) noexcept;

/// Replaces the principals that a request or a batch of watches names by those that count.
void resolve_principals(message& request, const request_sender& sender);

} // namespace quorate::wire
