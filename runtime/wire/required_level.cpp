#include "runtime/wire/required_level.hpp"

#include <string>

namespace quorate::wire {

namespace {

/// Infers the peer's release from the feature level in its handshake.
std::string release_of(const hello& peer) {
  switch (peer.versions.feature_level) {
  case 2:
    return "release 0.1.0";
  case 3:
    return "release 0.2.0";
  case 4:
    return "release 0.3.0";
  default:
    return "a build of feature level " + std::to_string(peer.versions.feature_level);
  }
}

error too_old_because(const hello& peer, const std::string& limitation) {
  return make_error(errc::feature_level_too_low, "The node " + peer.name + " runs "
                                                   + release_of(peer) + ", which " + limitation);
}

} // namespace

error too_old(const hello& peer, std::uint16_t required) {
  return too_old_because(peer, "doesn't support this request: it needs feature level "
                                 + std::to_string(required) + '.');
}

error too_old_to_forward(const hello& peer) {
  return too_old_because(
    peer, "doesn't forward requests to nodes that are unreachable from here. Upgrade it, or give "
          "an address at which the leader is reachable.");
}

error too_old_for_forwarded(const hello& peer) {
  return too_old_because(
    peer, "doesn't accept forwarded requests. Upgrade it, or connect to it directly, at "
            + peer.address + '.');
}

} // namespace quorate::wire
