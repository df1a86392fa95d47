// Decides when a rolling restart, or the replacement of machines, may continue.
//
// Thread safety: a pure function.
#pragma once

#include <quorate/export.hpp>
#include <quorate/status.hpp>
#include <quorate/types.hpp>

#include <string>

namespace quorate {

/// Returns why the node `self`, which has just started, must not report that it is ready; empty if
/// it may. If every server holds back its readiness until then, any one server may stop or lose its
/// disk whenever all servers are ready. `/readyz` of a `service::node_service` does this.
///
/// - A voter waits until it has caught up. It doesn't wait for other voters, so that it can serve
///   while another server is down.
/// - A spare waits until no vote that it could take is missing, because it may be the successor of
///   the server that was stopped last.
/// - Workers and parked nodes never wait.
///
/// `health` is from `membership_client::check_health`, called after the node has started. `nodes`
/// is from a later `membership_client::find_nodes` that names `self`. Once the result was empty,
/// don't call the function again in that process: the failure of one server must not make the
/// other servers unready.
QUORATE_EXPORT std::string rollout_blocker(node_id self, const nodes_view& nodes,
                                           const health_report& health);

} // namespace quorate
