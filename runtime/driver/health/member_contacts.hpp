// Determines which members respond to this node, for the log, the metrics and the dashboard.
#pragma once

#include "quorate/node_diagnostics.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/driver/health/wait_reason.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace quorate::driver {

/// Tracks which members are reachable. A leader counts a member as reachable if it answers
/// heartbeats. A node that has no leader uses the answers to its pre-vote requests instead. An open
/// connection proves nothing, because a paused process keeps its connections open.
///
/// Thread safety: not thread-safe. Complexity: O(1) per message while there is a leader.
class member_contacts {
public:
  void on_message_sent(const driver& node, const node_mail& outgoing);
  void on_message_received(const node_mail& incoming);

  /// Returns the voters and learners, ascending by id.
  std::vector<member_contact> list(const driver& node, const options& settings) const;

private:
  struct pre_vote_status {
    /// The Raft tick of the oldest unanswered request. Ticks don't advance while this process is
    /// paused.
    std::optional<std::uint64_t> unanswered_since_tick;
    bool responded = false;
  };

  void assess_reachability(member_contact& member, const driver& node,
                           const options& settings) const;

  std::map<node_id, pre_vote_status> pre_votes_by_peer_; ///< Pre-votes since the node lost its
                                                         ///< leader.
};

/// Returns whether so many voters are known to be unreachable that the rest can't form a quorum.
bool lacks_quorum(const std::vector<member_contact>& members);

/// Marks the open connections to unreachable members as failed.
void mark_unresponsive_connections(connection_results& links,
                                   const std::vector<member_contact>& members);

} // namespace quorate::driver
