// The state machine of one connection, without I/O. Converts between bytes and messages, and
// handles the handshake, heartbeats and closing.
//
//   link peer{options, now_ms};
//   peer.on_bytes_received(bytes, now_ms);  // input from the socket
//   for (auto& message : peer.take_messages())
//     ...                               // only messages that the peer is allowed to send
//   auto refusal = peer.send(node_mail{...});
//   socket.write(peer.take_output());       // then call peer.on_bytes_written(size)
//
// The owner supplies bytes and time; the link uses no sockets, threads or clocks.
//
// Thread safety: not thread-safe. Complexity: linear in the bytes that pass.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/tls/credentials.hpp"
#include "runtime/tls/session.hpp"
#include "runtime/wire/frame.hpp"
#include "runtime/wire/link_memory.hpp"
#include "runtime/wire/messages.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::wire {

/// Returns how long a peer may send nothing before it is avoided. Its connection stays open until
/// `timeout_ms`, so a peer that was only slow still answers the requests in flight.
constexpr std::uint64_t silence_ms(std::uint64_t heartbeat_ms, std::uint64_t timeout_ms) noexcept {
  return std::max(3 * heartbeat_ms, timeout_ms / 2);
}

struct link_options {
  bool dialed = false; ///< The local side opened the connection, so it starts the handshake.
  hello own_hello;
  std::uint64_t handshake_timeout_ms = 5'000; ///< Timeout for the whole handshake.
  std::uint64_t heartbeat_ms = 500; ///< A heartbeat is sent after this long without output.
  std::uint64_t timeout_ms = 3'000; ///< The link closes after this long without input.
  /// The TLS credentials, or null if TLS is disabled. `own_hello` must match their identity.
  std::shared_ptr<const tls::credentials> credentials;
  /// Called with the peer's `hello`. Returns `errc::none` to admit the peer, or the reason for
  /// refusing it. Null admits every peer.
  std::function<error(const hello& remote)> admit_peer;
  /// The byte budgets of the port that accepted the connection. Null for a dialed connection.
  std::shared_ptr<port_memory> memory;
  /// The host that was dialed, or the IP address from which the peer connects. An ordinary
  /// certificate must name it.
  std::string peer_host{};
};

enum class link_phase {
  handshake, ///< The peer hasn't identified itself yet.
  open,
  closed, ///< The owner may write the remaining output, and must then close the socket.
};

/// How a connection was closed.
enum class close_cause {
  none,            ///< Not closed.
  closed_locally,  ///< The local side closed the connection, or rejected the peer's input.
  closed_by_peer,  ///< The peer closed the connection and sent a reason.
  refused,         ///< The peer rejected the handshake.
  connection_lost, ///< The socket closed without notice: the peer died or the network failed.
  timed_out,       ///< No input arrived in time. The peer may still be alive.
};

class link {
public:
  link(link_options options, std::uint64_t now_ms);

  // -- events -------------------------------------------------------------------------------------

  void on_bytes_received(std::string_view bytes, std::uint64_t now_ms);
  /// Reports that `bytes` bytes from `take_output` have been written to the socket.
  void on_bytes_written(std::size_t bytes);
  /// Reports how much output the owner has queued for a later `send`, to charge the port's budget.
  void set_queued_bytes(std::size_t bytes);
  /// Reports that the socket has closed.
  void on_connection_lost();
  /// Reports the result of `tls::dns_confirms_source` for `dns_names_to_confirm`.
  void on_dns_result(bool confirms_source);
  void tick(std::uint64_t now_ms);
  /// Returns when `tick` is next needed; the maximum value means never.
  std::uint64_t next_due_ms() const noexcept;
  /// Returns when the peer counts as silent, unless it sends something before.
  std::uint64_t silent_at_ms() const noexcept {
    return last_received_ms_ + silence_ms(options_.heartbeat_ms, options_.timeout_ms);
  }

  // -- sending ------------------------------------------------------------------------------------

  /// Queues a message. On error nothing is sent: `unreachable` if the link isn't open; `overloaded`
  /// if the peer's window is full; `invalid_argument` if the message exceeds the peer's frame
  /// limit; `feature_level_too_low` if the peer's build doesn't support it.
  template <class T>
  result<void> send(const T& outgoing);

  /// Sends `reason` to the peer and closes the link. Pass `errc::none` to close a link that is no
  /// longer needed.
  void close(error reason);

  // -- effects ------------------------------------------------------------------------------------

  /// Returns the received messages that the peer is authorized to send, in order.
  std::vector<message> take_messages();
  bool has_output() const noexcept {
    return !ciphertext_.empty() || (!output_.empty() && (!tls_ || tls_->established()));
  }
  /// Returns bytes for the socket, which count as unwritten until `on_bytes_written` is called.
  /// With TLS, one call encrypts at most `encrypt_max` bytes.
  std::string take_output(std::size_t encrypt_max = std::string::npos);

  // -- observers ----------------------------------------------------------------------------------

  link_phase phase() const noexcept {
    return phase_;
  }
  /// Returns whether the handshake completed, even if the link has closed since.
  bool handshake_completed() const noexcept {
    return handshake_completed_;
  }
  /// Returns the names in the peer's certificate while the handshake waits for `on_dns_result`, and
  /// otherwise null.
  const std::vector<std::string>* dns_names_to_confirm() const {
    return unconfirmed_hello_ && phase_ == link_phase::handshake ? &tls_->peer_names().dns_names
                                                                 : nullptr;
  }
  /// Returns whether the local side opened the connection.
  bool dialed() const noexcept {
    return options_.dialed;
  }
  /// Returns the peer's `hello`; valid once the link is open.
  const hello& peer() const noexcept {
    return peer_;
  }
  close_cause cause_of_close() const noexcept {
    return close_cause_;
  }
  /// Returns why the link closed; `errc::none` if it is still open or was closed normally.
  const error& close_reason() const noexcept {
    return close_reason_;
  }
  /// Returns how many shard calls the peer had read when it closed the link, if it reported that.
  std::optional<std::uint64_t> calls_received_by_peer() const noexcept {
    return calls_received_by_peer_;
  }
  /// Returns the number of queued bytes not yet written to the socket.
  std::size_t unwritten_bytes() const noexcept {
    return output_.size() - encrypted_offset_ + ciphertext_.size() + bytes_being_written_;
  }
  /// Returns how many frames were skipped because their kind is from a newer minor version.
  std::uint64_t skipped_frame_count() const noexcept {
    return reader_.skipped_frame_count();
  }

  /// Returns the number of unauthorized frames received.
  std::uint64_t unauthorised_frame_count() const noexcept {
    return unauthorised_frame_count_;
  }

private:
  void encrypt_output(std::size_t bytes_max);
  void receive_plaintext(std::string_view plain);
  void receive_ciphertext(std::string_view bytes);
  error check_handshake(const hello& remote) const;
  void on_frame(const frame& incoming);
  void on_refused_frame(const frame& incoming);
  void refuse_over_budget(call_id id, kind type);
  void charge_output();
  bool peer_may_send(kind type) const noexcept;
  void on_request(call_id id, message& request);
  void on_unauthorised(const frame& incoming);
  result<tls::source_check> apply_peer_rules() const;
  void on_handshake(message incoming);
  void on_hello(hello remote);
  void complete_handshake(hello remote);
  void close_with_error(error reason);
  void write_closing(const error& reason);
  void mark_closed(close_cause cause, error reason);
  template <class T>
  void write_frame(const T& x);

  link_options options_;
  link_memory memory_{options_.memory};
  std::size_t queued_bytes_ = 0; ///< See `set_queued_bytes`.
  link_phase phase_ = link_phase::handshake;
  bool handshake_completed_ = false;
  close_cause close_cause_ = close_cause::none;
  error close_reason_;
  hello peer_;
  std::optional<hello> unconfirmed_hello_; ///< Waits for `on_dns_result`.
  /// The peer's name, attached to every received `node_mail` without copying.
  std::shared_ptr<const std::string> peer_name_;
  frame_reader reader_{limits::hello_payload_bytes_max};
  std::vector<message> messages_;
  std::optional<tls::session> tls_; ///< Empty without TLS.
  std::string output_;              ///< Plaintext output.
  /// The bytes of `output_` before this offset have been passed to TLS.
  std::size_t encrypted_offset_ = 0;
  std::string ciphertext_;              ///< TLS output for the socket.
  std::size_t bytes_being_written_ = 0; ///< Bytes returned by `take_output` and not yet written.
  std::uint64_t unauthorised_frame_count_ = 0;
  bool carries_shard_calls_ = false;
  std::uint64_t received_call_count_ = 0; ///< Includes the shard calls that the link refused.
  std::optional<std::uint64_t> calls_received_by_peer_;
  std::uint64_t handshake_start_ms_;
  std::uint64_t last_received_ms_;
  std::uint64_t last_sent_ms_;
  std::uint64_t now_ms_;
};

} // namespace quorate::wire
