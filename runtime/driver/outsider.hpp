// The state of a node without a log: its view of the cluster and its search for the leader. The
// node registers for an id and then sends heartbeats, whose replies carry newer views.
//
// A replica updates the view from its log, in case it drops the log later.
//
// Thread safety: not thread-safe. Complexity: O(members) for each event.
#pragma once

#include "messages/membership.hpp"
#include "runtime/driver/leader_search.hpp"
#include "runtime/driver/options.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::driver {

class outsider {
public:
  outsider(const options& settings, base::random rng);

  // -- the node's view of the cluster -------------------------------------------------------------

  const membership::view& cluster_view() const noexcept {
    return cluster_view_;
  }
  /// Returns the leader if it has replied recently, otherwise none. A leader that has stopped
  /// replying is still worth contacting, but must not be reported as the current leader.
  node_id leader(std::uint64_t now_ms) const noexcept {
    return leader_search_.has_recent_reply(now_ms) ? cluster_view_.leader : node_id{};
  }
  /// Returns null if the view has no such member.
  const node_record* find_member(node_id id) const noexcept;
  bool knows_address(const std::string& address) const noexcept;
  /// Points `hint` to another member if the connection to the hinted leader has closed. Members
  /// learn of a new leader during the election, whereas this node learns only from its next
  /// heartbeat.
  void redirect_if_leader_down(error& hint, node_id self) const;

  // -- events -------------------------------------------------------------------------------------

  /// Adopts the cluster view in a leader's reply, unless the current view is newer. Returns true if
  /// the leader is waiting for this node to acknowledge the new view.
  bool adopt_cluster_view(const membership::join_reply& response, std::uint64_t now_ms);
  /// Sets the view from the nodes config that the replica has applied.
  void set_cluster_view(membership::view newest) {
    cluster_view_ = std::move(newest);
    leader_search_.on_cluster_view(cluster_view_);
  }
  void set_leader(node_id leader) noexcept {
    cluster_view_.leader = leader;
  }
  /// Records that the connection to the leader closed.
  void on_leader_disconnected() noexcept {
    disconnected_leader_ = cluster_view_.leader;
  }
  /// Retries a refused registration immediately, if the refusal names a new `predecessor`.
  void on_name_taken(node_id predecessor, const std::string& leader, std::uint64_t now_ms);
  /// Clears the node's own row and the view's version, because the node's id changes.
  void clear_local_node_record();

  // -- requests to the leader ---------------------------------------------------------------------

  leader_search& leader_discovery() noexcept {
    return leader_search_;
  }
  const leader_search& leader_discovery() const noexcept {
    return leader_search_;
  }
  membership::register_request make_register_request(const storage::marker& self,
                                                     boot_number boot) const;
  membership::join_request make_heartbeat(const storage::marker& self, boot_number boot,
                                          bool has_log) const;

private:
  const options& options_;
  membership::view cluster_view_;
  /// The leader whose connection closed. Cleared when any leader replies.
  node_id disconnected_leader_{};
  node_id predecessor_{};
  leader_search leader_search_;
};

} // namespace quorate::driver
