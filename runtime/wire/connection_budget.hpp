// Limits the inbound connections across all ports of a process.
#pragma once

#include "quorate/port_places.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

namespace quorate::wire {

/// Returns how many file descriptors inbound connections may use. The rest are for the storage
/// engine, outbound connections and the application.
///
/// `open_otherwise` is the number of descriptors now open for other purposes.
std::size_t files_for_connections(std::size_t limit, std::size_t open_otherwise) noexcept;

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

  explicit connection_budget(std::size_t slots) : slots_(slots) {
    // nop
  }

  /// Sets the total number of slots.
  void resize(std::size_t slots) noexcept {
    slots_ = slots;
  }

  port_id open(port_use use);
  void close(port_id port);

  std::size_t reserved(port_id port) const;
  /// See `port_places::take_shared`.
  bool take_shared(port_id port, std::size_t count);
  surplus_connections surplus(port_id port) const;

  /// Returns the number of shared slots in use.
  std::size_t taken() const noexcept {
    return taken_;
  }

private:
  struct port {
    std::size_t reserved = 0;
    std::size_t shared = 0;
  };

  std::size_t all_shared() const noexcept {
    return slots_ - std::min(slots_, reserved_);
  }

  std::size_t slots_;
  std::size_t reserved_ = 0; ///< Reserved slots of all ports.
  std::size_t taken_ = 0;    ///< Shared slots in use by all ports.
  port_id last_id_ = 0;
  std::map<port_id, port> ports_;
};

} // namespace quorate::wire
