// Builds a process's identity and network settings from the options of a node or remote client.
#pragma once

#include "quorate/result.hpp"
#include "quorate/tls.hpp"
#include "messages/wire.hpp"
#include "actors/network/network_settings.hpp"
#include "actors/process/seed.hpp"
#include "runtime/tls/identity.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace quorate::api {

/// Returns why the certificate's identity is unsuitable, or "" if it is acceptable.
using certificate_check = std::function<std::string(const tls::identity& self)>;

/// Loads the TLS files. Returns null if TLS is off. Errors: `tls_unusable`.
result<std::shared_ptr<network::tls_files>> open_tls_files(const tls_options& options,
                                                           const certificate_check& check);

/// Derives TLS credentials for `self` from the shared secret in the file `path`. Errors:
/// `tls_unusable`.
result<std::shared_ptr<network::tls_files>> open_tls_secret(std::string path, tls::identity self);

/// Loads ordinary certificates, with which the process acts as `self`. Errors: `tls_unusable`.
result<std::shared_ptr<network::tls_files>> open_peer_tls_files(peer_tls_options options,
                                                                tls::identity self);

/// Returns the handshake message with this build's versions and the identity `self`.
wire::hello make_hello(tls::identity self);

/// Returns settings with the timeouts and a random seed. `Options` is `node_options` or
/// `remote_options`.
template <class Options>
network::network_settings make_network_settings(const Options& from) {
  network::network_settings out;
  out.handshake_timeout_ms = static_cast<std::uint64_t>(from.handshake_timeout.count());
  out.heartbeat_ms = static_cast<std::uint64_t>(from.link_heartbeat.count());
  out.timeout_ms = static_cast<std::uint64_t>(from.link_timeout.count());
  out.jitter_seed = draw_seed();
  return out;
}

/// Creates the dedicated network for calls to shard owners. `self` identifies the caller.
std::shared_ptr<network::call_network> make_shard_call_network(
  const network::network_settings& settings, std::shared_ptr<actors::local_hello> self);

} // namespace quorate::api
