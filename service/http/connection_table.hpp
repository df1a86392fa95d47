// Tracks a server's connections, and chooses which to evict when the server is full.
#pragma once

#include "service/http/transfer_progress.hpp"

#include <quorate/internal/port_places.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <vector>

namespace quorate::web {

/// The state of a connection. A server at its connection limit evicts connections in the order of
/// these enumerators.
enum class connection_state : std::uint8_t {
  closing,     ///< The last response is sent; waiting for the client to close.
  idle,        ///< No byte of the next request has arrived.
  reading,     ///< A request has partly arrived.
  handshaking, ///< In the TLS handshake. Evicted only if the handshake is slow.
  writing,     ///< The response is complete, but not fully sent.
  handling,    ///< A handler is working on the request. Never evicted.
  long_lived   ///< Like `handling`, for a long-lived request such as a stream.
};

/// The interface of a connection for `connection_table`. The table and the connection's pending
/// callbacks share ownership.
class connection_base : public std::enable_shared_from_this<connection_base> {
public:
  connection_base() = default;
  connection_base(const connection_base&) = delete;
  connection_base& operator=(const connection_base&) = delete;
  virtual ~connection_base() = default;

  /// Reads the available input, which brings `state` up to date.
  virtual void read_available() = 0;
  /// Closes the connection, and removes it from the table. Idempotent.
  virtual void close() = 0;
  /// Returns whether the connection holds a share of a byte budget for a transfer that has stalled.
  virtual bool is_stalled(const stall_cutoffs&) const {
    return false;
  }

  /// Returns whether a stopping server waits for this connection.
  virtual bool needs_drain() const {
    return false;
  }
  /// Sends an error for the request that is being handled, if any, because the server stops.
  virtual void abort_request() {}

  connection_state state() const noexcept {
    return state_;
  }

private:
  friend class connection_table;
  std::list<std::shared_ptr<connection_base>>::iterator list_position_;
  connection_state state_ = connection_state::idle;
  std::chrono::steady_clock::time_point state_entered_at_;
  bool is_in_table_ = false;
};

/// Tracks the connections of one port. Each connection occupies a slot. The port has some private
/// slots for short requests, so that long-lived connections can't lock those out. All other slots
/// come from a pool that the process's ports share.
///
/// Thread safety: not thread-safe.
class connection_table {
public:
  explicit connection_table(std::size_t connections_max) : connections_max_(connections_max) {
    // nop
  }

  void add(const std::shared_ptr<connection_base>& connection);
  /// Moves the connection to the back of the list for `state`.
  void set_state(connection_base& connection, connection_state state);
  void remove(connection_base& connection);

  std::size_t size() const noexcept {
    return size_;
  }

  /// Returns whether another connection may be added.
  bool has_capacity();
  /// Evicts one connection. Goes through the states in eviction order, up to and including `last`,
  /// and closes the oldest connection found. Returns false if none can be evicted.
  bool evict_one(connection_state last = connection_state::writing);
  /// Reserves a slot for a long-lived request. Returns false if no such slot is free.
  bool try_reserve_long_lived_slot(connection_base& connection);

  /// Call once per second. Moves slow requests to long-lived slots, and closes connections if the
  /// process has run out of slots.
  void enforce_limits();

  /// Closes the connections whose `is_stalled` returns true, and returns their number.
  std::size_t close_stalled(const stall_cutoffs& cutoffs);

  /// Call repeatedly while the server stops. Closes the connections on which no request is expected
  /// any more, and returns true if there is nothing left to wait for.
  bool drain(std::chrono::steady_clock::time_point stopping_since);
  void abort_requests();

  void close_all();

private:
  using connection_list = std::list<std::shared_ptr<connection_base>>;

  connection_list& connections_in_state(connection_state state) {
    return connections_by_state_[static_cast<std::size_t>(state)];
  }
  std::size_t long_lived_count() const noexcept {
    return connections_by_state_[static_cast<std::size_t>(connection_state::long_lived)].size();
  }
  std::vector<std::shared_ptr<connection_base>> connections_to_drain() const;
  bool reserve_slots(std::size_t total, std::size_t kept_open);
  static bool read_input_and_recheck_state(connection_base& connection, connection_state state);

  const std::size_t connections_max_;
  port_places connection_slots_{port_use::other};
  std::array<connection_list, 7> connections_by_state_; ///< Indexed by state.
  std::size_t size_ = 0;
};

} // namespace quorate::web
