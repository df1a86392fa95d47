// The first phase of a replica's graceful shutdown: it waits until its vote has moved, or until no
// node is waiting for that vote (docs/internals/adr/0061).
//
// The leader's controller decides (runtime/membership/handover.hpp). This class repeats the
// request, and decides alone only if no leader replies. All times are `local_node::awake_ms`.
//
// Thread safety: none; owned by the driver. Complexity: O(members), and O(rows) at the start.
#pragma once

#include "quorate/result.hpp"
#include "messages/membership.hpp"
#include "runtime/driver/local_node.hpp"

#include <cstdint>
#include <optional>

namespace quorate::driver {

/// Returns whether a replica has just started, and may not know yet which nodes are waiting.
bool is_catching_up_after_start(const local_node& node, bool has_led);

class vote_handover {
public:
  /// The node must have a log here, and in each call that takes the node.
  explicit vote_handover(const local_node& node);

  /// Returns a request once per heartbeat interval, and when the leader or the config has changed.
  std::optional<membership::stop_request> take_request_if_due(const local_node& node,
                                                              boot_number boot);
  void on_reply(const local_node& node, const membership::stop_reply& reply);

  /// Returns whether a leader should attempt to transfer its leadership now. Attempts are rare,
  /// because a failing transfer blocks the hand-over for an election timeout.
  bool is_leader_transfer_due(const local_node& node) const noexcept;
  void record_leader_transfer(const local_node& node) noexcept;

  /// Returns nullopt while the node must wait. Otherwise returns `none`, or `handover_incomplete`
  /// if nodes are still waiting for this node's vote.
  std::optional<error> outcome(const local_node& node, std::uint64_t leaderless_ms) const;
  /// Describes the nodes that the hand-over waits for. Returns `none` if there are none.
  error describe_wait(const local_node& node) const;

private:
  std::optional<error> outcome_for_voter(const local_node& node, std::uint64_t leaderless_ms) const;

  const std::uint64_t deadline_ms_;
  /// The nodes config had a node that may be waiting, when the shutdown began.
  const bool may_have_successor_;
  membership::stop_reply last_reply_;
  std::uint64_t last_reply_ms_; ///< Initially the start of the shutdown.
  std::uint64_t next_request_ms_ = 0;
  node_id requested_leader_{};
  config_version requested_version_{};
  std::uint64_t next_leader_transfer_ms_ = 0;
};

} // namespace quorate::driver
