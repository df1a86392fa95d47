// Tracks the nodes that recently reported an exposed port: one at which users could connect as
// nodes. Auth can't be enabled while such a node runs.
//
// Thread safety: none; owned by `auth_service`.
#pragma once

#include "quorate/result.hpp"
#include "messages/node.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace quorate::driver {

inline constexpr const char* shared_ca_remedy =
  "Give the nodes --peer-cert-allowed-cn or --peer-cert-allowed-hostname, or a CA of their own.";

/// Returns the error with which a node halts if auth is enabled and its port is exposed.
inline error exposed_port_error(bool has_plaintext_port) {
  if (!has_plaintext_port)
    return make_error(
      errc::tls_needed,
      std::string{
        "Auth is enabled, and clients have the CA of this node's peers, so they could bypass auth. "}
        + shared_ca_remedy);
  return make_error(
    errc::tls_needed,
    "Auth is enabled, and this node's port is reachable from other machines without "
    "TLS. Start the nodes with --tls-ca, --tls-cert and --tls-key, or let all of "
    "them listen on loopback only.");
}

class exposed_peers {
public:
  void record_message_sender(const node_mail& incoming, std::uint64_t now_ms) {
    if (!incoming.exposed) {
      last_contact_ms_.erase(incoming.from);
      return;
    }
    if (last_contact_ms_.size() == tracked_peers_max && last_contact_ms_.count(incoming.from) == 0)
      last_contact_ms_.erase(last_contact_ms_.begin());
    last_contact_ms_[incoming.from] = now_ms;
  }

  /// Returns the address of an exposed node that sent a message since `since_ms`, or an empty
  /// string.
  std::string find_peer_seen_since(std::uint64_t since_ms) const {
    const auto found = std::find_if(last_contact_ms_.begin(), last_contact_ms_.end(),
                                    [&](const auto& peer) { return peer.second >= since_ms; });
    return found != last_contact_ms_.end() ? found->first : std::string{};
  }

private:
  /// Maximum number of tracked peers. Evicting a peer is safe, because a single exposed peer is
  /// enough to prevent enabling auth.
  static constexpr std::size_t tracked_peers_max = 64;

  std::map<std::string, std::uint64_t> last_contact_ms_;
};

} // namespace quorate::driver
