// One connection, pure: bytes of a socket in, messages out, and the other way round; greets, keeps
// itself alive, and ends.
//
//   link one{options, now_ms};
//   one.received(bytes, now_ms);        // what the socket has read
//   for (auto& x : one.take_messages())
//     …                                 // only what that peer may say
//   auto refusal = one.send(node_mail{…});
//   socket.write(one.take_output());    // and, once that is on its way, one.written(size)
//
// The owner brings bytes and time; nothing here knows sockets, threads or clocks.
//
// Thread safety: none; one owner. Complexity: linear in the bytes that pass.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/tls/credentials.hpp"
#include "runtime/tls/session.hpp"
#include "runtime/wire/frame.hpp"
#include "runtime/wire/messages.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::wire {

struct link_options {
  bool dialed = false; ///< This end connected, so it greets first.
  hello self;
  std::uint64_t handshake_ms = 5'000; ///< From the begin until both have greeted.
  std::uint64_t heartbeat_ms = 500;   ///< Silence of this end that a heartbeat breaks.
  std::uint64_t timeout_ms = 3'000;   ///< Silence of the other end after which it's given up.
  /// What makes the connection private, and this end believed. `self` has to say of itself what its
  /// certificate says. Null: plain.
  std::shared_ptr<const tls::credentials> credentials;
  /// Asked when somebody has said who it is, and before it is let in: why there is no room for it.
  /// `none`: there is. Null: always.
  std::function<error(const hello& remote)> admit;
};

enum class link_phase {
  handshake, ///< The other end hasn't said who it is.
  open,
  ended, ///< What output there is may still be written; then the connection is to be closed.
};

/// How a connection ended.
enum class close_cause {
  none,            ///< It hasn't.
  closed_locally,  ///< This end closed it, or refused what came.
  closed_by_peer,  ///< The other end said that it closes, and why.
  refused,         ///< The other end didn't take this one's greeting.
  connection_lost, ///< It closed without a word: its process died, or something between them did.
  timed_out,       ///< Nothing came for too long. It may be alive.
};

class link {
public:
  link(link_options options, std::uint64_t now_ms);

  // -- events -------------------------------------------------------------------------------------

  void received(std::string_view bytes, std::uint64_t now_ms);
  /// So many bytes of `take_output` have been taken over by the system.
  void written(std::size_t bytes) noexcept;
  /// The socket has ended; nothing more comes or goes.
  void lost();
  void tick(std::uint64_t now_ms);
  /// When `tick` has something to do next, if nothing else happens until then. The maximum: never.
  std::uint64_t next_due_ms() const noexcept;

  // -- what this end says -------------------------------------------------------------------------

  /// Errors, of which nothing is sent: `unreachable` if it isn't open; `overloaded` if more is
  /// under way than the other end takes; `invalid_argument` if it is longer than that end takes;
  /// `feature_level_too_low` if that end's build doesn't know it.
  template <class T>
  result<void> send(const T& outgoing);

  /// Says why, and ends. `none`: it isn't needed any more.
  void close(error reason);

  // -- effects ------------------------------------------------------------------------------------

  /// What came from a peer that may say it, in order.
  std::vector<message> take_messages();
  bool has_output() const noexcept {
    return !ciphertext_.empty() || (!output_.empty() && (!tls_ || tls_->established()));
  }
  /// Bytes for the socket; they count as under way until they are `written`.
  /// With TLS, no more than `sealed_max` bytes are encrypted by one call.
  std::string take_output(std::size_t encrypt_max = std::string::npos);

  // -- observers ----------------------------------------------------------------------------------

  link_phase phase() const noexcept {
    return phase_;
  }
  /// Both have greeted; it may have ended since.
  bool was_open() const noexcept {
    return was_open_;
  }
  /// This end connected.
  bool dialed() const noexcept {
    return options_.dialed;
  }
  /// Who the other end is; as soon as it is open.
  const hello& peer() const noexcept {
    return peer_;
  }
  close_cause cause_of_close() const noexcept {
    return close_cause_;
  }
  /// Why; `none` if it isn't needed any more, or hasn't ended.
  const error& close_reason() const noexcept {
    return close_reason_;
  }
  /// Bytes that are said and not yet written.
  std::size_t unwritten_bytes() const noexcept {
    return output_.size() - encrypted_offset_ + ciphertext_.size() + taken_;
  }
  /// Frames of kinds that only later minor versions know.
  std::uint64_t skipped() const noexcept {
    return reader_.skipped();
  }

  /// Frames that the other end sent and may not.
  std::uint64_t unauthorised() const noexcept {
    return unauthorised_;
  }

private:
  void encrypt_output(std::size_t bytes_max);
  void receive_plaintext(std::string_view plain);
  void receive_ciphertext(std::string_view bytes);
  error check_handshake(const hello& remote) const;
  void on_frame(const frame& incoming);
  bool peer_may_send(kind type) const noexcept;
  void on_request(call_id id, message& request);
  void on_unauthorised(const frame& incoming);
  void on_handshake(message incoming);
  void open_with(hello remote);
  void refuse(error reason);
  void mark_closed(close_cause cause, error reason);
  template <class T>
  void write_frame(const T& x);

  link_options options_;
  link_phase phase_ = link_phase::handshake;
  bool was_open_ = false;
  close_cause close_cause_ = close_cause::none;
  error close_reason_;
  hello peer_;
  std::shared_ptr<const std::string> peer_name_; ///< Its name, shared by all mail that comes.
  frame_reader reader_{limits::hello_payload_bytes_max};
  std::vector<message> messages_;
  std::optional<tls::session> tls_;  ///< None: plain.
  std::string output_;               ///< In plain.
  std::size_t encrypted_offset_ = 0; ///< TLS has what `output_` has before that.
  std::string ciphertext_;           ///< What TLS has to say.
  std::size_t taken_ = 0;            ///< Of the output, not yet written.
  std::uint64_t unauthorised_ = 0;
  std::uint64_t began_ms_;
  std::uint64_t last_received_ms_;
  std::uint64_t last_sent_ms_;
  std::uint64_t now_ms_;
};

} // namespace quorate::wire
