// How many incoming connections a process keeps open, by what their peers are: clients, nodes or
// operators.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/pending_handshakes.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <utility>

namespace quorate::wire {

/// The most incoming connections of each kind.
struct connection_limits {
  std::size_t clients = 0;    ///< `connections_max`.
  std::size_t nodes = 0;      ///< For nodes alone; more of them are taken in place of clients.
  std::size_t operators = 0;  ///< For operators alone, likewise.
  std::size_t handshakes = 0; ///< Their peers haven't identified themselves yet.
  /// Clients that use the port's own places; more need places that all ports of the process share.
  std::size_t clients_reserved = clients;
};

/// Divides the port's own places among all kinds. More clients than fit there use shared places.
connection_limits connection_limits_for(std::size_t clients, std::size_t reserved_slots) noexcept;

/// Nodes and operators have pools of their own. Otherwise clients could take all connections: the
/// nodes couldn't elect a leader, and no operator could get in to help.
///
/// An operator is a peer that may change the cluster. Without TLS every peer may, and says so.
/// Therefore the operators' pool is for operating only: a peer that uses the store counts as a
/// client.
///
/// Thread safety: none. Complexity: O(log connections).
class connection_quota {
public:
  /// Reserves so many shared places in all for the port; false: there are fewer.
  using take_shared = std::function<bool(std::size_t count)>;

  explicit connection_quota(connection_limits sizes, take_shared take = {})
    : sizes_(sizes),
      take_shared_(std::move(take)) {
    // nop
  }

  /// Errors: `overloaded`; then the connection doesn't count.
  error admit(connection_id id, peer_role role);
  /// To be called before the first request to the store. Errors: as `admit`.
  error admit_to_store(connection_id id);
  /// The connection has closed. Unknown ids are ignored.
  void release(connection_id id);

  std::size_t size() const noexcept {
    return pools_.size();
  }

  /// The client that connected last: the first to be closed when places are lost. `none`: there is
  /// no client.
  connection_id newest_client() const noexcept;

private:
  enum class pool { shared, nodes, operators };

  bool has_free_slot(pool target) const noexcept;
  bool take_from(pool target);
  void return_to(pool target);
  bool set_clients(std::size_t count);
  error quota_error(peer_role role) const;

  connection_limits sizes_;
  take_shared take_shared_;
  std::map<connection_id, pool> pools_;
  std::size_t shared_ = 0;
  std::size_t nodes_ = 0;
  std::size_t operators_ = 0;
};

} // namespace quorate::wire
