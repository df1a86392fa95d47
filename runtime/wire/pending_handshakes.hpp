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

/// Any peer may be a node, so a started handshake is allowed to finish. When the table is full, the
/// next connection is accepted only after another completes or times out: `first_byte_timeout_ms`
/// if the peer has sent nothing, `handshake_timeout_ms` during a handshake, and `linger_ms` after a
/// refusal. Meanwhile new connections wait in the listen backlog. A thousand reconnecting clients
/// are thus served in order without evicting each other, and idle peers cause only a short delay.
///
/// Thread safety: not thread-safe. Complexity: O(handshakes) when the table is full, otherwise
/// O(log handshakes).
class pending_handshakes {
public:
  explicit pending_handshakes(std::size_t handshakes_max) : handshakes_max_(handshakes_max) {
    // nop
  }

  /// A good peer sends its first bytes as soon as it is connected.
  static constexpr std::uint64_t first_byte_timeout_ms = 250;
  /// Three round trips to the other side of the world, with a slow processor there.
  static constexpr std::uint64_t handshake_timeout_ms = 2'000;
  /// Enough to read the refusal; good peers then close by themselves.
  static constexpr std::uint64_t linger_ms = 100;

  /// Changes the limit without closing existing handshakes.
  void resize(std::size_t handshakes_max) noexcept {
    handshakes_max_ = handshakes_max;
  }

  /// When the next connection may be accepted; 0: at any time.
  std::uint64_t next_accept_time_ms() const;

  /// Adds a connection; ids must increase. If the table is full, returns the connection to close:
  /// the oldest timed-out connection of the host with the most. Otherwise returns zero.
  connection_id add(connection_id id, const std::string& host, std::uint64_t now_ms);
  /// The peer has sent something.
  void mark_handshake_started(connection_id id);
  /// The peer was sent a refusal.
  void mark_refused(connection_id id, std::uint64_t now_ms);
  /// The handshake is complete, or the connection closed. Unknown ids are ignored.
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
