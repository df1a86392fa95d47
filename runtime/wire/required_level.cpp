#include "runtime/wire/required_level.hpp"

#include <string>

namespace quorate::wire {

namespace {

/// Infers the peer's release from the feature level in its handshake.
std::string describe_peer_release(const hello& peer) {
  switch (peer.versions.feature_level) {
  case 2:
    return "release 0.1.0";
  case 3:
    return "release 0.2.0";
  case 4:
    return "release 0.3.0";
  case 5:
    return "release 0.4.0";
  default:
    return "a build of feature level " + std::to_string(peer.versions.feature_level);
  }
}

error make_old_release_error(const hello& peer, const std::string& limitation) {
  return make_error(errc::feature_level_too_low, "The node " + peer.name + " runs "
                                                   + describe_peer_release(peer) + ", which "
                                                   + limitation);
}

} // namespace

error peer_too_old_error(const hello& peer, std::uint16_t required) {
  return make_old_release_error(peer, "doesn't support this request: it needs feature level "
                                        + std::to_string(required) + '.');
}

error peer_cannot_forward_error(const hello& peer) {
  return make_old_release_error(
    peer, "doesn't forward requests to nodes that are unreachable from here. Upgrade it, or give "
          "an address at which the leader is reachable.");
}

error peer_rejects_forwarded_error(const hello& peer) {
  return make_old_release_error(
    peer, "doesn't accept forwarded requests. Upgrade it, or connect to it directly, at "
            + peer.address + '.');
}

} // namespace quorate::wire
