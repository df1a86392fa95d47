// Which nodes a client can't connect to itself, and which node forwards what is for them: that of
// the one published port of a container, or at the end of a tunnel.
//
//   detours ways;
//   ways.answered("127.0.0.1:7400");           // which names db1:7400 as the leader
//   ways.failed("db1:7400", now_ms);           // no such host, seen from here
//   ways.by_whom("db1:7400");                  // 127.0.0.1:7400
//
// The node itself is tried again from time to time, so that a client comes back to it.
//
// Thread safety: none; one owner. Complexity: O(log failed).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace quorate::client_side {

class forwarding_routes {
public:
  /// Nodes that failed; more are forgotten, and fail again.
  static constexpr std::size_t unreachable_max = 64;
  /// Until a node is tried again that failed, doubled up to the maximum.
  static constexpr std::uint64_t backoff_ms_min = 1'000;
  static constexpr std::uint64_t backoff_ms_max = 60'000;

  /// The node there has answered a request that came directly.
  void on_direct_reply(const std::string& address);
  /// No connection to it came about.
  void on_connect_failed(const std::string& address, std::uint64_t now_ms);
  /// The connection to it has ended, or it forwards nothing.
  void drop_forwarder(const std::string& address);

  /// The node that forwards what is for `to`; empty: `to` is asked itself.
  const std::string& forwarder_for(const std::string& to) const;
  /// Whether somebody could forward it if no connection came about.
  bool can_forward_to(const std::string& to) const noexcept {
    return !forwarder_.empty() && forwarder_ != to;
  }
  /// Whether it is time to try that node itself, although another one forwards what is for it. Then
  /// the next time is later.
  bool take_due_probe(const std::string& to, std::uint64_t now_ms);
  /// Whether that node can be asked itself by whoever looks for the leader: it never failed, or so
  /// long ago that it may be back. The one that is reached may know nobody who leads.
  bool should_try_directly(const std::string& to, std::uint64_t now_ms);

private:
  struct failure {
    std::uint64_t retry_at_ms = 0;
    std::uint64_t backoff_ms = 0;
  };

  std::string forwarder_; ///< Answered last; empty: none.
  std::map<std::string, failure> unreachable_;
};

} // namespace quorate::client_side
