// Limits the inbound connections across all ports of a process.
#pragma once

#include "quorate/internal/port_places.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

namespace quorate::wire {

/// Returns how many file descriptors inbound connections may use. The rest are for the storage
/// engine, outbound connections and the application.
///
/// `open_otherwise` is the number of descriptors now open for other purposes.
std::size_t inbound_descriptor_budget(std::size_t limit, std::size_t open_otherwise) noexcept;

/// Returns the open-file limit needed for `clients` clients on the cluster port, plus all other
/// uses.
std::size_t required_file_limit(std::size_t clients) noexcept;

/// Divides the connection slots among ports:
///
/// - Each port has reserved slots, and all ports share the rest, so a full port can't lock clients
///   out of another.
/// - Shared slots are first come, first served; a peer that gets none is told why.
/// - When few slots are left, ports close idle connections, longest idle first.
/// - When the budget shrinks, the port with the most shared slots gives some up.
///
/// Thread safety: not thread-safe. Complexity: O(log ports), or O(ports) while over budget.
class connection_budget {
public:
  using port_id = std::uint64_t;

  explicit connection_budget(std::size_t slots) : total_slots_(slots) {
    // nop
  }

  /// Sets the total number of slots.
  void resize(std::size_t slots) noexcept {
    total_slots_ = slots;
  }

  port_id add_port(port_use use);
  void remove_port(port_id port);

  std::size_t reserved_slots_of(port_id port) const;
  /// See `port_places::take_shared`.
  bool try_set_shared_slots(port_id port, std::size_t count);
  surplus_connections connections_to_close(port_id port) const;

  /// Returns the number of shared slots in use.
  std::size_t shared_slots_in_use() const noexcept {
    return shared_slots_in_use_;
  }

private:
  struct port_slot_usage {
    std::size_t reserved_slots = 0;
    std::size_t shared_slots = 0;
  };

  std::size_t shared_slot_capacity() const noexcept {
    return total_slots_ - std::min(total_slots_, reserved_slots_);
  }

  std::size_t total_slots_;
  std::size_t reserved_slots_ = 0;      ///< Reserved slots of all ports.
  std::size_t shared_slots_in_use_ = 0; ///< Shared slots in use by all ports.
  port_id last_id_ = 0;
  std::map<port_id, port_slot_usage> ports_;
};

} // namespace quorate::wire
