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
  /// Maximum number of client connections (the `connections_max` option).
  std::size_t client_slots = 0;
  std::size_t node_slots = 0;      ///< Slots reserved for nodes; further nodes use client slots.
  std::size_t operator_slots = 0;  ///< Slots reserved for operators, who may also use client slots.
  std::size_t handshake_slots = 0; ///< Slots for peers that haven't completed the handshake yet.
  /// The number of client connections that fit in the port's reserved slots. Further clients need
  /// slots from the pool that all ports share.
  std::size_t reserved_client_slots = client_slots;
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
  using shared_slots_setter = std::function<bool(std::size_t count)>;

  explicit connection_quota(connection_limits sizes, shared_slots_setter take = {})
    : slot_limits_(sizes),
      set_shared_slots_(std::move(take)) {
    // nop
  }

  /// Assigns a slot to the connection. Errors: `overloaded`.
  error admit(connection_id id, peer_role role);
  /// Moves a connection from an operator slot to a client slot, if necessary. Call before the
  /// connection's first store request. Errors: `overloaded`.
  error admit_as_store_client(connection_id id);
  /// Frees the slot of a closed connection. Unknown ids are ignored.
  void release(connection_id id);

  std::size_t size() const noexcept {
    return pool_by_connection_.size();
  }

  /// Returns the most recently connected client, which is closed first when the budget shrinks;
  /// zero if there is none.
  connection_id newest_client() const noexcept;

private:
  enum class pool { clients, nodes, operators };

  bool has_free_slot(pool target) const noexcept;
  bool acquire_slot(pool target);
  void release_slot(pool target);
  bool try_set_client_count(std::size_t count);
  error quota_error(peer_role role) const;

  connection_limits slot_limits_;
  shared_slots_setter set_shared_slots_;
  std::map<connection_id, pool> pool_by_connection_;
  std::size_t client_slots_used_ = 0;
  std::size_t node_slots_used_ = 0;
  std::size_t operator_slots_used_ = 0;
};

} // namespace quorate::wire
