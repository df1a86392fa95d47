// Who may be talked to, and what each may say: what two ends of a connection hold against each
// other's `hello` (docs/wire.md).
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

/// What this build takes on a connection.
link_limits local_limits(peer_role role = peer_role::client) noexcept;

/// Whether both say of which cluster they are, and it isn't the same.
bool clusters_differ(const hello& a, const hello& b) noexcept;

/// Why an end that says `own` of itself has nothing to do with one that says `theirs`; `none`: it
/// does. `they_dialed`: they connected, so this end is the one that answers.
///
/// `protocol_unsupported`, `cluster_name_differs`, `foreign_cluster`; `invalid_argument` for a node
/// that has connected to itself, and for an answer by somebody who is no node. Nodes of a cluster
/// and of the one that was recovered from it have mail for each other, and nothing else.
error check_peer(const hello& remote, const hello& local, bool they_dialed);

/// Why an end with that certificate can't say `theirs` of itself; `none`: it can. A client needn't
/// name its cluster. `untrusted_peer`.
error check_peer(const hello& remote, const tls::identity& certified);

/// Why mail can't come from the node that greeted with `from`: it speaks for another one.
/// `untrusted_peer`, or `none`.
error check_peer(const node_mail& incoming, const hello& from);

} // namespace quorate::wire
