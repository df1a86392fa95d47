// Incoming connections whose peers haven't identified themselves: how many there may be, and which
// one is closed if there are more.
#pragma once

#include "quorate/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace quorate::wire {

using connection_id = strong<struct connection_id_tag, std::uint64_t>;

/// Any of them may be a node, so a handshake that has begun may finish: when the table is full, the
/// next connection is accepted once another has left or has used up its time. That is `silent_ms`
/// for a peer that has sent nothing, `greeting_ms` during a handshake, and `leaving_ms` after a
/// refusal. Until then, new connections wait in the system's queue, in their order. So a thousand
/// clients that reconnect at once are served one after the other, however long their handshakes
/// take, and none is pushed out by those behind it; silent peers delay a good one for a moment
/// only.
///
/// Thread safety: none. Complexity: O(handshakes) for one that comes to a full table, else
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

  /// Changes the limit. Handshakes beyond it go on.
  void resize(std::size_t handshakes_max) noexcept {
    handshakes_max_ = handshakes_max;
  }

  /// When the next connection may be accepted; 0: at any time.
  std::uint64_t accepts_at_ms() const;

  /// `id` rises from call to call. Returns the connection that has to be closed if the table is
  /// full: the oldest one whose time is over, of the host that has the most. `none`: no one.
  connection_id add(connection_id id, const std::string& host, std::uint64_t now_ms);
  /// The peer has sent something.
  void handshake_started(connection_id id);
  /// The peer was sent a refusal.
  void refused(connection_id id, std::uint64_t now_ms);
  /// The handshake is complete, or the connection closed. Unknown ids are ignored.
  void remove(connection_id id);

  std::size_t size() const noexcept {
    return handshakes_.size();
  }

private:
  struct handshake {
    std::string host;
    std::uint64_t began_ms = 0;
    std::uint64_t deadline_ms = 0; ///< From then on it may be closed in favour of another.
  };

  connection_id next_to_drop(std::uint64_t now_ms) const;

  std::size_t handshakes_max_;
  std::map<connection_id, handshake> handshakes_;
  std::map<std::string, std::size_t> counts_; ///< By host; none is zero.
};

} // namespace quorate::wire
