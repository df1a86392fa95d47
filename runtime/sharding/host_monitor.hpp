// Monitors a process's connections to the fenced hosts of one set. Decides which hosts are
// suspected of having failed, and which calls need a relay (ADR 48).
//
// A host stays connected to the hosts that follow it by name, so the number of connections is
// linear in the number of hosts. Connections that exist for calls provide evidence too.
//
// Thread safety: not thread-safe. Complexity: O(hosts) per event that concerns a host.
#pragma once

#include "runtime/client/store_request.hpp"
#include "runtime/sharding/known_owners.hpp"
#include "runtime/sharding/reachability.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sharding {

enum class connection_event : std::uint8_t {
  responsive, ///< The connection has opened, or is no longer silent.
  silent,     ///< The peer has missed several heartbeats, or doesn't complete the connection.
  failed,     ///< The connection was lost, or couldn't be opened.
  closed_idle,
};

/// The hosts to which a process stays connected while it suspects none.
enum class monitor_scope : std::uint8_t { none, successors, all };

class host_monitor {
public:
  explicit host_monitor(host_endpoint self) : self_(std::move(self)) {
    // nop
  }

  /// Applies a change of a host key. Returns the lease that the host no longer has, if any.
  lease_id on_host_changed(const std::string& process, const std::optional<kv::record>& current);
  /// Only a member that isn't draining serves as a relay.
  void set_may_relay(const std::string& process, bool may_relay);
  void on_connection_event(const std::string& address, connection_event event,
                           std::uint64_t now_ms);

  struct suspect {
    std::string process;
    lease_id lease{};
    std::uint64_t timeout_ms = 0; ///< The time that the host gets for its liveness check.
  };
  struct route_change {
    std::string process;
    route_kind route = route_kind::direct;
    std::optional<host_endpoint> relay{};
  };
  struct effects {
    std::vector<host_endpoint> connections_to_open;
    std::vector<suspect> suspects;
    std::vector<route_change> route_changes;
  };
  effects take_effects(monitor_scope scope, std::uint64_t now_ms);
  std::uint64_t due_ms() const noexcept {
    return due_ms_;
  }

  bool has_host(const std::string& process) const {
    return peers_.count(process) != 0;
  }
  /// Returns the hosts that this process hasn't reached, or suspects. Empty in a caller that
  /// reaches no host, because its own network is probably at fault.
  const std::set<std::string>& unreached_hosts() const noexcept {
    return unreached_;
  }
  /// Returns whether a host is unreachable, and no other host can relay the calls to it.
  bool lacks_route() const noexcept {
    return lacks_route_;
  }

private:
  enum class link_state : std::uint8_t { closed, connecting, open };
  struct peer {
    std::string address;
    lease_id lease{};
    bool may_relay = false;
    link_state link = link_state::closed;
    std::uint64_t next_connect_ms = 0;
    bool is_reached = false;
    std::uint64_t suspected_since_ms = never;
    std::uint64_t next_check_ms = never;
    std::uint64_t check_timeout_ms = 0;
    route_kind route = route_kind::direct;
    std::optional<host_endpoint> relay{};
  };

  static void start_suspicion(peer& host, std::uint64_t check_timeout_ms, std::uint64_t now_ms);
  void open_connections(monitor_scope scope, std::uint64_t now_ms);
  std::optional<host_endpoint> choose_relay() const;
  bool is_due_or_set_timer(std::uint64_t at_ms, std::uint64_t now_ms) noexcept;

  host_endpoint self_;
  std::map<std::string, peer> peers_;
  monitor_scope scope_ = monitor_scope::none;
  std::set<std::string> unreached_;
  bool lacks_route_ = false;
  std::uint64_t due_ms_ = never;
  effects effects_;
};

} // namespace quorate::sharding
