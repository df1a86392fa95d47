#include "runtime/wire/greeting.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/succession.hpp"

#include <variant>

namespace quorate::wire {

namespace {

std::string range(const node_versions& x) {
  return std::to_string(x.protocol_min) + " to " + std::to_string(x.protocol_max);
}

bool is_same_life(const hello& a, const hello& b) {
  return a.role == peer_role::node && b.role == peer_role::node && a.storage == b.storage
         && a.boot == b.boot;
}

/// Whether one cluster was recovered from the other. Their nodes may connect, so that those of the
/// old one learn of it.
bool is_succession(const hello& a, const hello& b) {
  return a.role == peer_role::node && b.role == peer_role::node
         && (base::is_recovered_from(a.cluster, b.cluster)
             || base::is_recovered_from(b.cluster, a.cluster));
}

} // namespace

link_limits own_limits(peer_role role) noexcept {
  if (role == peer_role::node)
    return {limits::node_message_payload_bytes_max, limits::node_message_payload_bytes_max};
  return {limits::frame_payload_bytes_max, limits::link_window_bytes};
}

bool of_two_clusters(const hello& a, const hello& b) noexcept {
  return a.cluster && b.cluster && a.cluster != b.cluster;
}

error refusal_of(const hello& theirs, const hello& own, bool they_dialed) {
  if (theirs.versions.protocol_max < own.versions.protocol_min
      || own.versions.protocol_max < theirs.versions.protocol_min)
    return make_error(errc::protocol_unsupported,
                      "One side supports protocol versions " + range(own.versions) + ", the other "
                        + range(theirs.versions) + ": upgrade the older side.");
  if (!theirs.cluster_name.empty() && !own.cluster_name.empty()
      && theirs.cluster_name != own.cluster_name)
    return make_error(errc::cluster_name_differs, "One side belongs to cluster " + own.cluster_name
                                                    + ", the other to " + theirs.cluster_name
                                                    + '.');
  if (of_two_clusters(theirs, own) && !is_succession(theirs, own))
    return base::duplicate_cluster_error(own.cluster_name, own.cluster, theirs.cluster);
  if (is_same_life(theirs, own))
    return make_error(errc::invalid_argument, "The node " + own.name + " has connected to itself.");
  if (!they_dialed && theirs.role != peer_role::node)
    return make_error(errc::invalid_argument, "The peer isn't a node.");
  return {};
}

error refusal_of(const hello& theirs, const tls::identity& certified) {
  const auto same_cluster = theirs.cluster_name == certified.cluster_name
                            || (theirs.cluster_name.empty() && theirs.role != peer_role::node);
  if (theirs.role == certified.role && theirs.name == certified.name && same_cluster)
    return {};
  return make_error(errc::untrusted_peer,
                    "The peer claims to be " + std::string{tls::to_string(theirs.role)} + ' '
                      + theirs.name + " of cluster " + theirs.cluster_name + "; its certificate is "
                      + tls::to_uri(certified) + '.');
}

error refusal_of(const node_mail& mail, const hello& from) {
  if (mail.from != from.address)
    return make_error(errc::untrusted_peer, "The node " + from.name + " at " + from.address
                                              + " sends messages in the name of " + mail.from
                                              + '.');
  const auto* joiner = std::get_if<membership::register_request>(&mail.message);
  if (joiner != nullptr && joiner->name != from.name)
    return make_error(errc::untrusted_peer,
                      "The node " + from.name + " registers as " + joiner->name + '.');
  return {};
}

} // namespace quorate::wire
