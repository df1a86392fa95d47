// Accepts connections to this process.
#pragma once

#include "actors/framework/broker.hpp"
#include "actors/framework/lifetime/monitors.hpp"
#include "actors/framework/signals.hpp"
#include "actors/network/inbound_limits.hpp"
#include "actors/network/listening_socket.hpp"
#include "actors/network/network_settings.hpp"
#include "actors/process/process.hpp"

#include <memory>
#include <unordered_map>

namespace quorate::network {

/// Accepts connections once the node has its identity, and spawns an `inbound_connection_actor` for
/// each. Until its handshake completes, a peer counts only as a pending handshake, so a thousand
/// idle connections are cheap and lock no other peer out. Afterwards, the quota for the peer's role
/// decides whether it is admitted (`inbound_limits`).
///
/// While there are too many handshakes, or the process is at its limit of file descriptors, new
/// connections wait in the system's queue.
class acceptor_actor final : public actors::broker, private listening_owner {
public:
  /// Takes ownership of `socket`, which must already be listening.
  acceptor_actor(caf::actor_config& config, actors::process shared,
                 std::shared_ptr<const network_settings> network, caf::actor node, int socket);
  ~acceptor_actor() override;

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  void accepted(int socket) override;
  void exhausted() override;
  void on_connection_closed(caf::actor_id connection_actor_id);
  void pause_or_resume_accepting();
  void evict_surplus_clients();

  actors::monitors monitors_;
  actors::process process_;
  std::shared_ptr<const network_settings> network_;
  caf::actor node_;
  /// The listening socket's file descriptor, or -1 after `socket_` has taken ownership of it.
  int listening_fd_;
  listening_socket* socket_ = nullptr;
  const std::shared_ptr<inbound_limits> limits_;
  /// True if an alarm is set to resume accepting, which was paused because too many handshakes are
  /// pending.
  bool resume_scheduled_ = false;
  bool eviction_scheduled_ = false;
  bool out_of_descriptors_ = false; ///< The process can't open more files at present.
  std::unordered_map<caf::actor_id, caf::actor> connections_;
};

} // namespace quorate::network
