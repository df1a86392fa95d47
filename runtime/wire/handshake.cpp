#include "runtime/wire/handshake.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/succession.hpp"

#include <variant>

namespace quorate::wire {

namespace {

std::string format_protocol_range(const node_versions& x) {
  return std::to_string(x.protocol_min) + " to " + std::to_string(x.protocol_max);
}

bool is_same_incarnation(const hello& a, const hello& b) {
  return a.role == peer_role::node && b.role == peer_role::node && a.storage == b.storage
         && a.boot == b.boot;
}

/// Returns whether one cluster was recovered from the other. Their nodes may connect, so that the
/// old cluster's nodes learn of the recovery.
bool are_related_by_recovery(const hello& a, const hello& b) {
  return a.role == peer_role::node && b.role == peer_role::node
         && (base::is_recovered_from(a.cluster, b.cluster)
             || base::is_recovered_from(b.cluster, a.cluster));
}

/// Both sides show this message, so it names the peer.
error old_release_error(const hello& peer) {
  return make_error(
    errc::protocol_unsupported,
    (peer.role == peer_role::node ? "The node '" + peer.name + "' at " + peer.address
     : peer.name.empty()          ? "A client"
                                  : "The client '" + peer.name + '\'')
      + " runs release 0.6.0 or earlier, and its peer needs 0.7.0 or later. Upgrade that process. "
        "A cluster of such a release upgrades to 0.7.0 first, or stops all its processes, and "
        "starts them with the new release.");
}

} // namespace

link_limits local_link_limits(peer_role role) noexcept {
  if (role == peer_role::node)
    return {limits::node_message_payload_bytes_max, limits::node_message_payload_bytes_max};
  return {limits::frame_payload_bytes_max, limits::link_window_bytes};
}

bool clusters_differ(const hello& a, const hello& b) noexcept {
  return a.cluster && b.cluster && a.cluster != b.cluster;
}

error check_peer(const hello& remote, const hello& local, bool they_dialed) {
  if (remote.versions.protocol_max < local.versions.protocol_min
      || local.versions.protocol_max < remote.versions.protocol_min)
    return make_error(errc::protocol_unsupported,
                      "One side supports protocol versions " + format_protocol_range(local.versions)
                        + ", the other " + format_protocol_range(remote.versions)
                        + ": upgrade the older side.");
  if (!remote.cluster_name.empty() && !local.cluster_name.empty()
      && remote.cluster_name != local.cluster_name)
    return make_error(errc::cluster_name_differs, "One side belongs to cluster "
                                                    + local.cluster_name + ", the other to "
                                                    + remote.cluster_name + '.');
  if (clusters_differ(remote, local) && !are_related_by_recovery(remote, local))
    return base::duplicate_cluster_error(local.cluster_name, local.cluster, remote.cluster);
  if (remote.versions.feature_level < membership::feature_level_min)
    return old_release_error(remote);
  if (is_same_incarnation(remote, local))
    return make_error(errc::invalid_argument,
                      "The node " + local.name + " has connected to itself.");
  if (!they_dialed && remote.role != peer_role::node)
    return make_error(errc::invalid_argument, "The peer isn't a node.");
  return {};
}

error check_peer(const hello& remote, const tls::identity& certified) {
  const auto same_cluster = remote.cluster_name == certified.cluster_name
                            || (remote.cluster_name.empty() && remote.role != peer_role::node);
  if (remote.role == certified.role && remote.name == certified.name && same_cluster)
    return {};
  return make_error(errc::untrusted_peer,
                    "The peer claims to be " + std::string{tls::to_string(remote.role)} + ' '
                      + remote.name + " of cluster " + remote.cluster_name + "; its certificate is "
                      + tls::to_uri(certified) + '.');
}

error check_peer(const node_mail& incoming, const hello& from) {
  if (incoming.from != from.address)
    return make_error(errc::untrusted_peer, "The node " + from.name + " at " + from.address
                                              + " sends messages in the name of " + incoming.from
                                              + '.');
  const auto* joiner = std::get_if<membership::register_request>(&incoming.message);
  if (joiner != nullptr && joiner->name != from.name)
    return make_error(errc::untrusted_peer,
                      "The node " + from.name + " registers as " + joiner->name + '.');
  return {};
}

} // namespace quorate::wire
