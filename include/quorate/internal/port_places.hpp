// Connection slots of this process's listening ports. All ports share one limit of open files, so
// each port counts its connections here. Clients of one port then can't exhaust another port's
// slots, or the files that nodes need for their data (docs/operating.md).
#pragma once

#include <quorate/export.hpp>

#include <cstddef>
#include <cstdint>

namespace quorate {

/// The purpose of a port.
enum class port_use : std::uint8_t {
  cluster, ///< Nodes, operators and quorate's own clients.
  other    ///< HTTP (probes, metrics and the dashboard), or clients of another protocol.
};

/// The listen backlog of every port: large enough for the default number of clients to reconnect at
/// once. The system may allow less.
inline constexpr int waiting_connections_max = 4'096;

/// The numbers of connections that a port should close because slots are scarce.
struct surplus_connections {
  std::size_t idle = 0; ///< Idle connections beyond the port's reserved slots.
  /// Connections to close even if they are busy, because fewer file descriptors are available than
  /// before.
  std::size_t any = 0;
};

/// The slots of one port: some are reserved, and the rest is shared with all ports of the process.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class QUORATE_EXPORT port_places {
public:
  explicit port_places(port_use use);
  port_places(const port_places&) = delete;
  port_places& operator=(const port_places&) = delete;
  ~port_places();

  /// Returns the number of slots reserved for this port.
  std::size_t own() const noexcept;

  /// Sets the number of shared slots that the port uses. Returns false, and changes nothing, if
  /// that many aren't available. Lowering the number always succeeds.
  bool take_shared(std::size_t count);

  /// Compares the process's open files with their limit, and returns how many connections to close.
  /// Call it once per second.
  surplus_connections surplus();

private:
  const std::uint64_t port_id_;
  const std::size_t reserved_slots_;
};

} // namespace quorate
