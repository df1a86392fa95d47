// Limits inbound connections by peer role: client, node or operator.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/pending_handshakes.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <utility>

namespace quorate::wire {

/// The maximum number of inbound connections of each kind.
struct connection_limits {
  std::size_t clients = 0;    ///< The `connections_max` option.
  std::size_t nodes = 0;      ///< Reserved for nodes; further nodes use client slots.
  std::size_t operators = 0;  ///< Reserved for operators, who may also use client slots.
  std::size_t handshakes = 0; ///< For peers that haven't identified themselves yet.
  /// Clients that fit in the port's reserved slots; further clients need slots shared by all ports.
  std::size_t clients_reserved = clients;
};

/// Divides the port's reserved slots among the kinds of peers. Further clients use shared slots.
connection_limits connection_limits_for(std::size_t clients, std::size_t reserved_slots) noexcept;

/// Nodes and operators have pools of their own. Otherwise clients could take all connections: the
/// nodes couldn't elect a leader, and no operator could get in to help.
///
/// An operator is a peer that may change the cluster. Without TLS, every peer may claim that role,
/// so a peer that uses the store counts as a client.
///
/// Thread safety: not thread-safe. Complexity: O(log connections).
class connection_quota {
public:
  /// Sets the port's total number of shared slots to `count`. Returns false if too few are free.
  using take_shared = std::function<bool(std::size_t count)>;

  explicit connection_quota(connection_limits sizes, take_shared take = {})
    : sizes_(sizes),
      take_shared_(std::move(take)) {
    // nop
  }

  /// Assigns a slot to the connection. Errors: `overloaded`.
  error admit(connection_id id, peer_role role);
  /// To be called before the first request to the store. Errors: as `admit`.
  error admit_to_store(connection_id id);
  /// The connection has closed. Unknown ids are ignored.
  void release(connection_id id);

  std::size_t size() const noexcept {
    return pools_.size();
  }

  /// Returns the most recently connected client, which is closed first when the budget shrinks;
  /// zero if there is none.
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
