// Tracks the nodes that a client can't connect to, and a reachable node that forwards requests to
// them, such as the node behind a container's only published port or a tunnel.
//
// Example:
//   forwarding_routes routes;
//   routes.on_direct_reply("127.0.0.1:7400");      // names db1:7400 as the leader
//   routes.on_connect_failed("db1:7400", now_ms);  // unknown host for this client
//   routes.forwarder_for("db1:7400");              // 127.0.0.1:7400
//
// The direct connection is retried periodically, so that the client can return to it.
//
// Thread safety: not thread-safe. Complexity: O(log failed).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace quorate::client_side {

class forwarding_routes {
public:
  /// Maximum number of unreachable nodes to remember. A node that is dropped from the list is tried
  /// directly again.
  static constexpr std::size_t unreachable_nodes_max = 64;
  /// Exponential backoff before a direct connection is retried.
  static constexpr std::uint64_t backoff_ms_min = 1'000;
  static constexpr std::uint64_t backoff_ms_max = 60'000;

  /// Records that the node replied to a direct request.
  void on_direct_reply(const std::string& address);
  /// Records a failure to connect to the node.
  void on_connect_failed(const std::string& address, std::uint64_t now_ms);
  /// Stops using the node as a forwarder, because it disconnected or can't forward.
  void drop_forwarder(const std::string& address);

  /// Returns whether connecting to the node has failed since its last reply.
  bool is_unreachable(const std::string& address) const {
    return unreachable_nodes_.contains(address);
  }
  /// Returns the node that forwards requests to `to`, or "" if they should be sent directly.
  const std::string& forwarder_for(const std::string& to) const;
  /// Returns whether a forwarder is available in case connecting to `to` fails.
  bool can_forward_to(const std::string& to) const noexcept {
    return !forwarder_.empty() && forwarder_ != to;
  }
  /// Returns whether a direct probe of an unreachable node is due, and if so schedules the next
  /// one.
  bool start_probe_if_due(const std::string& to, std::uint64_t now_ms);
  /// Returns whether the search for the leader should contact `to` directly, which is the case if
  /// `to` needs no forwarder or its backoff has expired. Such retries matter because the forwarder
  /// may not know the leader.
  bool should_try_directly(const std::string& to, std::uint64_t now_ms);

private:
  struct reconnect_backoff {
    std::uint64_t retry_at_ms = 0;
    std::uint64_t backoff_ms = 0;
  };

  std::string forwarder_; ///< The node that last replied directly, if any.
  std::map<std::string, reconnect_backoff> unreachable_nodes_;
};

} // namespace quorate::client_side
