// Limits on inbound connections.
#pragma once

#include "quorate/port_places.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/wire/connection_quota.hpp"
#include "runtime/wire/pending_handshakes.hpp"

#include <algorithm>
#include <cstddef>

namespace quorate::network {

/// Shared by the `acceptor_actor` and all inbound connections.
///
/// Thread safety: none; all of them run in the multiplexer's thread.
struct inbound_limits {
  explicit inbound_limits(std::size_t connections_max)
    : slots(port_use::cluster),
      sizes(wire::connection_limits_for(connections_max, slots.own())),
      handshakes(sizes.handshake_slots),
      quota(sizes, [this](std::size_t count) {
        if (!slots.take_shared(count + handshakes_shared))
          return false;
        clients_shared = count;
        return true;
      }) {
    // nop
  }
  inbound_limits(const inbound_limits&) = delete;
  inbound_limits& operator=(const inbound_limits&) = delete;

  /// Lets handshakes borrow free shared slots, so that a flood of unresponsive peers is cleared
  /// quickly.
  void update_handshakes_max() {
    const auto shared_of = [this](std::size_t all) {
      return all - std::min(all, sizes.handshake_slots);
    };
    const auto next = handshakes.size() + 1;
    const bool can_grow = next <= limits::handshake_slots
                          && slots.take_shared(clients_shared + shared_of(next));
    handshakes_shared = shared_of(can_grow ? next : handshakes.size());
    handshakes.resize(can_grow ? next : handshakes.size());
  }

  port_places slots;
  const wire::connection_limits sizes;
  /// How many of the slots shared by all ports are held by handshakes and by clients.
  std::size_t handshakes_shared = 0;
  std::size_t clients_shared = 0;
  /// Includes refused peers that haven't closed their connection yet.
  wire::pending_handshakes handshakes;
  wire::connection_quota quota; ///< Covers connections that have completed the handshake.
};

} // namespace quorate::network
