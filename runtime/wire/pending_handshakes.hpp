// Limits the inbound connections that haven't completed their handshake, and chooses which to close
// when there are too many.
#pragma once

#include "quorate/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace quorate::wire {

using connection_id = strong<struct connection_id_tag, std::uint64_t>;

/// Tracks the connections that haven't completed their handshake. A handshake is never evicted
/// before it times out, because the peer might be a cluster node. The timeout is
/// `first_byte_timeout_ms` if the peer has sent nothing, `handshake_timeout_ms` once it has, and
/// `linger_ms` after a refusal. While the table is full, new connections wait in the listen
/// backlog. A thousand reconnecting clients are thus served in order without evicting each other,
/// and idle peers cause only a short delay.
///
/// Thread safety: not thread-safe. Complexity: O(handshakes) when the table is full, otherwise
/// O(log handshakes).
class pending_handshakes {
public:
  explicit pending_handshakes(std::size_t handshakes_max) : handshakes_max_(handshakes_max) {
    // nop
  }

  /// How long a new connection may stay silent before it can be evicted. A well-behaved peer sends
  /// its first bytes immediately.
  static constexpr std::uint64_t first_byte_timeout_ms = 250;
  /// How long a handshake may take before it can be evicted: enough for three intercontinental
  /// round trips with a slow peer.
  static constexpr std::uint64_t handshake_timeout_ms = 2'000;
  /// How long a refused peer gets to read the refusal and disconnect before it can be evicted.
  static constexpr std::uint64_t linger_ms = 100;

  /// Changes the limit without closing existing handshakes.
  void resize(std::size_t handshakes_max) noexcept {
    handshakes_max_ = handshakes_max;
  }

  /// Returns the earliest time at which another connection may be accepted, or 0 if a slot is free.
  std::uint64_t next_accept_time_ms() const;

  /// Adds a connection; ids must increase. If the table is full, returns the connection to close:
  /// the oldest timed-out connection of the host with the most pending handshakes. Otherwise
  /// returns zero.
  connection_id add(connection_id id, const std::string& host, std::uint64_t now_ms);
  /// Records that the peer has sent its first bytes, which extends its deadline.
  void mark_handshake_started(connection_id id);
  /// Records that the peer was refused, so that it can be evicted after `linger_ms`.
  void mark_refused(connection_id id, std::uint64_t now_ms);
  /// Removes a connection that has completed its handshake or closed. Unknown ids are ignored.
  void remove(connection_id id);

  std::size_t size() const noexcept {
    return handshakes_.size();
  }

private:
  struct handshake {
    std::string host;
    std::uint64_t accepted_at_ms = 0;
    std::uint64_t deadline_ms = 0; ///< After this time, the connection may be evicted.
  };

  connection_id pick_connection_to_evict(std::uint64_t now_ms) const;

  std::size_t handshakes_max_;
  std::map<connection_id, handshake> handshakes_;
  std::map<std::string, std::size_t> handshakes_per_host_; ///< Handshakes per host; zero counts are
                                                           ///< erased.
};

} // namespace quorate::wire
