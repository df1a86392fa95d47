// How a process shows itself to others and connects to them, by the options of a node or of a
// client in another process.
#pragma once

#include "quorate/result.hpp"
#include "quorate/tls.hpp"
#include "messages/wire.hpp"
#include "api/process/seed.hpp"
#include "network/network_settings.hpp"
#include "runtime/tls/identity.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace quorate::api {

/// Says why a process can't use the certificate of `self`; empty: it can.
using certificate_check = std::function<std::string(const tls::identity& self)>;

/// Null: without TLS. Errors: `tls_unusable`.
result<std::shared_ptr<network::tls_files>> open_tls_files(const tls_options& options,
                                                           const certificate_check& check);

/// Credentials for `self` from a shared secret. Errors: `tls_unusable`.
result<std::shared_ptr<network::tls_files>> open_tls_secret(std::string path, tls::identity self);

/// The greeting of this build as `self`.
wire::hello make_hello(tls::identity self);

/// Sets the times and the seed, which nodes and clients have in common. `Options`: `node_options`
/// or `remote_options`.
template <class Options>
network::network_settings make_network_settings(const Options& from) {
  network::network_settings out;
  out.handshake_ms = static_cast<std::uint64_t>(from.handshake_timeout.count());
  out.heartbeat_ms = static_cast<std::uint64_t>(from.link_heartbeat.count());
  out.timeout_ms = static_cast<std::uint64_t>(from.link_timeout.count());
  out.seed = draw_seed();
  return out;
}

/// Connections of their own for calls to the holders of shards. `self`: who calls.
std::shared_ptr<network::call_network> make_call_network(const network::network_settings& settings,
                                                         std::shared_ptr<actors::local_hello> self);

} // namespace quorate::api
