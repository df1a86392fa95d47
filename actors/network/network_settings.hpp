// Settings and state shared by all connections of a process.
#pragma once

#include "actors/network/port_certificates.hpp"
#include "actors/network/tls_files.hpp"
#include "actors/node/peers.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace quorate::network {

class call_network;

struct network_settings : actors::shared_peer_state {
  std::vector<std::string> cluster_addresses; ///< Where clients of this process look for the
                                              ///< cluster.
  std::uint64_t handshake_timeout_ms = 5'000;
  std::uint64_t heartbeat_ms = 500;
  std::uint64_t timeout_ms = 3'000;
  std::size_t connections_max = 4'096; ///< Maximum number of inbound client connections.
  std::uint64_t jitter_seed = 0;       ///< Random seed for reconnect jitter.
  std::shared_ptr<tls_files> tls;      ///< The TLS certificate files, or null if TLS is disabled.
  std::shared_ptr<call_network> shard_call_network; ///< Connections for shard calls.
  std::shared_ptr<port_certificates> certificates = std::make_shared<port_certificates>();
};

} // namespace quorate::network
