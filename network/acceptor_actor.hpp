// Accepts connections to this process.
#pragma once

#include "actors/framework/broker.hpp"
#include "actors/lifetime/monitors.hpp"
#include "actors/process.hpp"
#include "actors/signals.hpp"
#include "network/inbound_limits.hpp"
#include "network/listening_socket.hpp"
#include "network/network_settings.hpp"

#include <memory>
#include <unordered_map>

namespace quorate::network {

/// Accepts connections as soon as the node has its identity, and gives each an
/// `inbound_connection_actor`. Until a peer has greeted, it counts as a pending handshake only: so
/// a thousand silent connections cost little and keep nobody out. Then a quota for its role decides
/// whether it may stay (`inbound_limits`).
///
/// While there are too many handshakes, or the process is at its limit of file descriptors, new
/// connections wait in the system's queue.
class acceptor_actor final : public actors::broker, private listening_owner {
public:
  /// Takes over the socket, which listens already.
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
  void close_all();
  void pause_or_resume();
  void evict_surplus();

  actors::monitors monitors_;
  actors::process process_;
  std::shared_ptr<const network_settings> network_;
  caf::actor node_;
  int initial_fd_; ///< The socket until `socket_` has it; then -1.
  listening_socket* socket_ = nullptr;
  const std::shared_ptr<inbound_limits> limits_;
  bool resume_scheduled_ = false; ///< An alarm is set, because there are too many handshakes.
  bool eviction_scheduled_ = false;
  bool out_of_files_ = false; ///< The process can't open more files at present.
  std::unordered_map<caf::actor_id, caf::actor> connections_;
};

} // namespace quorate::network
