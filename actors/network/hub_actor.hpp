// Maps addresses to actors, and notifies users of an address when it closes.
#pragma once

#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"
#include "actors/network/network_settings.hpp"
#include "actors/process/process.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/random.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>

namespace quorate::network {

/// Nodes announce their addresses with `node_up` and `node_down`. A sender that has no handle for
/// an address sends to the hub, which forwards the message and returns the handle (`peer_found`)
/// for direct use. When an address closes, every actor that got its handle receives `peer_closed`.
/// Clients receive a subset of the cluster's addresses (`nodes_changed`).
///
/// Any other address belongs to a node in another process, for which the hub spawns an
/// `outbound_connection_actor` on demand and stops it when unused. Without a network, messages to
/// such an address are dropped, and requests fail with `no_leader`.
///
/// Memory: one entry for each sender and address.
class hub_actor final : public actors::event_actor {
public:
  /// `network` is null if all nodes are in this process. Connections get a copy of `shared` that
  /// refers to this hub.
  hub_actor(caf::actor_config& config, std::shared_ptr<const network_settings> network,
            actors::process shared);

  const char* name() const override;

  /// Maximum number of node addresses that the hub gives to a client. A few are enough, because any
  /// node knows the leader.
  static constexpr std::size_t addresses_per_client_max = 16;
  /// Maximum number of outbound connections; messages to further nodes are dropped. Equals the
  /// maximum cluster size, so every node of the cluster can be reached.
  static constexpr std::size_t outbound_connections_max = limits::nodes_max;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  /// How long a connection is retained after `find_peer`, so that the requester can use it even on
  /// a busy machine.
  static constexpr std::uint64_t lookup_grace_ms = 5'000;

  void add_node(const std::string& address);
  void remove_node(const std::string& address);
  void on_connection_closed(const actors::link_down& x);
  void release_connection(const std::string& address);
  void notify_peer_closed(const std::string& address, bool died);
  void unregister_sender();
  /// Returns the node or connection actor for `address`, or a null handle.
  caf::actor find_or_spawn_peer(const std::string& address);
  caf::actor find_peer(const std::string& address);
  void route(node_mail& message);
  void route(actors::client_requests& requests);
  void route(actors::watch_requests& requests);
  void send_peer_found(const std::string& address, const caf::actor& node);
  void notify_clients();
  actors::nodes_changed addresses_for_clients() const;
  caf::actor sender();
  std::uint64_t now_ms() const;

  /// A connection to a node in another process.
  struct outbound_entry {
    caf::actor handle;
    std::uint64_t last_lookup_ms = 0; ///< When `find_peer` last returned the handle.
  };

  const std::shared_ptr<const network_settings> network_;
  actors::process process_;
  base::random rng_;
  std::map<std::string, caf::actor> nodes_; ///< The nodes of this process, by address.
  std::unordered_map<std::string, outbound_entry> outbound_connections_; ///< Connections to other
                                                                         ///< nodes, by address.
  std::unordered_map<caf::actor_id, caf::actor> local_actors_; ///< Live nodes and clients.
  std::set<caf::actor_id> clients_;
  /// For each address, the actors that have its handle.
  std::unordered_map<std::string, std::set<caf::actor_id>> handle_holders_by_address_;
  /// The number of terminated actors that may still be listed in `handle_holders_by_address_`.
  std::size_t stale_actor_count_ = 0;
  bool client_update_scheduled_ = false;
};

} // namespace quorate::network
