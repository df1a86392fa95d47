// The connections of one server, and which of them are closed when it is full.
#pragma once

#include <quorate/port_places.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>

namespace quorate::web {

/// What a connection does. When the server is full, connections are closed in this order.
enum class connection_state : std::uint8_t {
  closing,     ///< The last answer is sent, and the client has yet to close.
  idle,        ///< Nothing of the next request has come.
  reading,     ///< A part of a request has come.
  handshaking, ///< TLS is being agreed on. Closed for others only if that takes long.
  writing,     ///< The answer is complete, and not all of it is sent.
  handling,    ///< A request is being answered. Never closed for others.
  kept_open    ///< Likewise, for as long as the client likes.
};

/// A connection as its table sees it. It lives as long as the table or one of its own pending calls
/// holds it.
class connection_base : public std::enable_shared_from_this<connection_base> {
public:
  connection_base() = default;
  connection_base(const connection_base&) = delete;
  connection_base& operator=(const connection_base&) = delete;
  virtual ~connection_base() = default;

  /// Reads what has come by now, so that its state is up to date.
  virtual void read_available() = 0;
  /// Also removes it from the table. Idempotent.
  virtual void close() = 0;

  connection_state state() const noexcept {
    return state_;
  }

private:
  friend class connection_table;
  std::list<std::shared_ptr<connection_base>>::iterator position_;
  connection_state state_ = connection_state::idle;
  std::chrono::steady_clock::time_point state_since_;
  bool is_listed_ = false;
};

/// The connections to one port. Some places are reserved for requests that are answered at once, so
/// connections that are kept open can't take them all. The other places are shared with all ports
/// of the process.
///
/// Thread safety: none.
class connection_table {
public:
  explicit connection_table(std::size_t connections_max) : connections_max_(connections_max) {
    // nop
  }

  void add(const std::shared_ptr<connection_base>& connection);
  /// Puts it behind all others in that state.
  void set_state(connection_base& connection, connection_state state);
  void remove(connection_base& connection);

  std::size_t size() const noexcept {
    return size_;
  }

  /// Whether one more connection may be added.
  bool has_capacity();
  /// Closes one connection whose state is `last` or before it: of the first such state, the one
  /// that has been in it for longest. False if there is none.
  bool evict_one(connection_state last = connection_state::writing);
  /// Reserves a place for as long as the client likes. False if all such places are taken.
  bool try_keep_open(connection_base& connection);

  /// To be called once a second. A request that is handled for long needs a place as those that are
  /// kept open. When the process runs out of places, some connections are closed, as if the server
  /// had ended.
  void enforce_limits();

  void close_all();

private:
  using connection_list = std::list<std::shared_ptr<connection_base>>;

  connection_list& list_of(connection_state state) {
    return lists_[static_cast<std::size_t>(state)];
  }
  std::size_t kept_open_count() const noexcept {
    return lists_[static_cast<std::size_t>(connection_state::kept_open)].size();
  }
  bool reserve_slots(std::size_t total, std::size_t kept_open);
  static bool remains_in_state(connection_base& connection, connection_state state);

  const std::size_t connections_max_;
  port_places slots_{port_use::other};
  std::array<connection_list, 7> lists_; ///< By state.
  std::size_t size_ = 0;
};

} // namespace quorate::web
