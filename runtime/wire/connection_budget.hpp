// How many connections others may make to this process, at all of its ports together.
#pragma once

#include "quorate/port_places.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

namespace quorate::wire {

/// How many of a process's files are for connections that others make. The rest is for the storage
/// engine, this process's own connections to others, and whatever else the process does.
///
/// `open_otherwise`: files that are open now and aren't such connections.
std::size_t files_for_connections(std::size_t limit, std::size_t open_otherwise) noexcept;

/// A limit on open files that leaves room for so many clients at the port for the cluster, and for
/// all others.
std::size_t required_file_limit(std::size_t clients) noexcept;

/// One rule for all ports:
///
/// - A port has some places of its own, and shares the others with all ports. So whoever fills one
///   port keeps nobody away from another one.
/// - A shared place is given to whoever asks first. Whoever finds none is told so.
/// - When few are left, ports close connections that are idle, longest idle first.
/// - When the process has fewer files than before, the port that has most shared places gives some
///   up.
///
/// Thread safety: none. Complexity: O(log ports), and O(ports) while there are fewer files than
/// before.
class connection_budget {
public:
  using port_id = std::uint64_t;

  explicit connection_budget(std::size_t slots) : slots_(slots) {
    // nop
  }

  /// There are more files for connections, or fewer.
  void resize(std::size_t slots) noexcept {
    slots_ = slots;
  }

  port_id open(port_use use);
  void close(port_id port);

  std::size_t reserved(port_id port) const;
  /// As `port_places::take_shared`.
  bool take_shared(port_id port, std::size_t count);
  surplus_connections surplus(port_id port) const;

  /// Shared places that ports have.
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
  std::size_t reserved_ = 0; ///< Of all ports.
  std::size_t taken_ = 0;    ///< Likewise.
  port_id last_id_ = 0;
  std::map<port_id, port> ports_;
};

} // namespace quorate::wire
