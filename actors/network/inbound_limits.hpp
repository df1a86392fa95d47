// Limits on inbound connections.
#pragma once

#include "quorate/internal/port_places.hpp"
#include "actors/network/port_budgets.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/wire/connection_quota.hpp"
#include "runtime/wire/pending_handshakes.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

namespace quorate::network {

/// Shared by the `acceptor_actor` and all inbound connections.
///
/// Thread safety: not thread-safe; the acceptor and the connections all run on the multiplexer's
/// thread.
struct inbound_limits {
  inbound_limits(std::size_t connections_max, std::shared_ptr<actors::refused_peer_counts> refusals)
    : memory(std::make_shared<port_budgets>(std::move(refusals))),
      connection_slots(port_use::cluster),
      slot_limits(wire::connection_limits_for(connections_max, connection_slots.own())),
      handshakes(slot_limits.handshake_slots),
      quota(slot_limits, [this](std::size_t count) {
        if (!connection_slots.take_shared(count + borrowed_handshake_slots))
          return false;
        borrowed_client_slots = count;
        return true;
      }) {
    // nop
  }
  inbound_limits(const inbound_limits&) = delete;
  inbound_limits& operator=(const inbound_limits&) = delete;

  /// Raises the limit on pending handshakes by borrowing free connection slots from the pool shared
  /// by all ports, so that a flood of unresponsive peers is cleared quickly.
  void update_handshakes_max() {
    const auto shared_of = [this](std::size_t all) {
      return all - std::min(all, slot_limits.handshake_slots);
    };
    const auto next = handshakes.size() + 1;
    const bool can_grow = next <= limits::handshake_slots
                          && connection_slots.take_shared(borrowed_client_slots + shared_of(next));
    borrowed_handshake_slots = shared_of(can_grow ? next : handshakes.size());
    handshakes.resize(can_grow ? next : handshakes.size());
  }

  const std::shared_ptr<port_budgets> memory;
  port_places connection_slots;
  const wire::connection_limits slot_limits;
  /// The number of connection slots that handshakes and clients, respectively, have borrowed from
  /// the pool shared by all ports.
  std::size_t borrowed_handshake_slots = 0;
  std::size_t borrowed_client_slots = 0;
  /// Connections that haven't completed the handshake, including refused peers that haven't
  /// disconnected yet.
  wire::pending_handshakes handshakes;
  wire::connection_quota quota; ///< Covers connections that have completed the handshake.
};

} // namespace quorate::network
