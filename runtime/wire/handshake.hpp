// The checks that each side of a connection applies to the peer's `hello` and later messages
// (docs/internals/wire.md).
//
// Thread safety: free functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "messages/node.hpp"
#include "messages/wire.hpp"
#include "runtime/tls/identity.hpp"
#include "runtime/wire/frame.hpp"

#include <string>
#include <string_view>

namespace quorate::wire {

/// Returns the frame and window limits that this build announces.
link_limits local_link_limits(peer_role role = peer_role::client) noexcept;

/// Returns whether both sides name a cluster, and the clusters differ.
bool clusters_differ(const hello& a, const hello& b) noexcept;

/// Checks that the peer's `hello` is compatible with the local one; returns `errc::none` if so.
/// `they_dialed` is true if the peer opened the connection.
///
/// Errors: `protocol_unsupported`, also for a build below `membership::feature_level_min`;
/// `cluster_name_differs`; `foreign_cluster`; `invalid_argument` if a node connected to itself or
/// the dialed peer isn't a node. Nodes of a recovered cluster and its predecessor may exchange only
/// `node_mail`.
error check_peer(const hello& remote, const hello& local, bool they_dialed);

/// Checks that the peer's `hello` matches its certificate. A client may omit the cluster name.
/// Returns `untrusted_peer` or `none`.
error check_peer(const hello& remote, const tls::identity& certified);

/// Checks that the peer `from` doesn't send a message in another node's name. Returns
/// `untrusted_peer` or `none`.
error check_peer(const node_mail& incoming, const hello& from);

} // namespace quorate::wire
