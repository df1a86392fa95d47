// Non-blocking reads and writes on one connection, with or without TLS. The socket's owner waits
// for readiness.
#pragma once

#include "platform/byte_budget.hpp"
#include "service/http/transfer_progress.hpp"

#include <quorate/internal/secure_server.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::web {

/// Thread safety: not thread-safe.
class channel {
public:
  /// A write's completion callback. It is called once: with true when the kernel has accepted all
  /// bytes, or with false if the bytes are discarded.
  using on_sent = std::function<void(bool sent)>;

  enum class io_progress : std::uint8_t { made_progress, none, connection_failed };

  /// Without `secure`, the connection is plaintext. The socket must be non-blocking, and the caller
  /// keeps ownership.
  channel(int socket, std::optional<secure_connection> secure);

  /// Reads from the socket and appends to `input`. Each call reads a bounded amount, so that other
  /// connections aren't starved. Always call `flush` afterwards, because TLS may have produced
  /// output.
  io_progress receive(std::string& input);
  /// Returns whether the client has closed its sending side.
  bool is_input_closed() const noexcept {
    return input_closed_;
  }

  /// Queues the bytes; `flush` sends them. `reserved` is held for as long as the bytes are queued.
  void send(std::string bytes, on_sent callback = {}, platform::byte_reservation reserved = {});
  /// Writes as much queued output as the socket accepts, and calls the callbacks of completed
  /// writes.
  io_progress flush();
  bool has_output() const noexcept {
    return !write_queue_.empty() || encrypted_offset_ < encrypted_output_.size();
  }

  /// Returns whether queued output holds a reservation, and has made no progress since `cutoff`.
  bool is_output_stalled(std::chrono::steady_clock::time_point cutoff) const noexcept;

  /// Shuts down the sending side. Call only after all output is flushed.
  void shutdown_output();
  /// Discards all queued output, and calls its callbacks with false.
  void discard_output();

  /// Returns null if the connection is plaintext, or the TLS handshake isn't complete.
  const secure_connection* tls_session() const noexcept {
    return tls_session_ && tls_session_->established() ? &*tls_session_ : nullptr;
  }
  /// Returns whether application data can be exchanged, which is always true without TLS.
  bool is_established() const noexcept {
    return !tls_session_ || tls_session_->established();
  }
  /// Returns whether a TLS handshake is in progress.
  bool is_handshaking() const noexcept {
    return !is_established() && first_received_byte_ != 0;
  }
  /// Call after `receive` has failed. If the client sent plaintext HTTP to a TLS port, switches to
  /// plaintext so that an error response can be sent, and returns true.
  bool fall_back_to_plaintext();

private:
  struct queued_write {
    std::string bytes;
    on_sent callback;
    platform::byte_reservation reserved;
  };

  io_progress flush_plaintext();
  io_progress flush_encrypted();
  bool encrypt_queued_output();
  void complete_oldest_queued_write();

  const int socket_;
  std::optional<secure_connection> tls_session_;
  std::list<queued_write> write_queue_; ///< Queued output, before encryption.
  /// Number of bytes of the first queued buffer that are already sent or encrypted.
  std::size_t unsent_offset_ = 0;
  std::string encrypted_output_; ///< Encrypted output that isn't completely sent.
  std::size_t encrypted_offset_ = 0;
  /// The callbacks of the writes whose last bytes are in `encrypted_output_`.
  std::list<on_sent> callbacks_awaiting_send_;
  transfer_progress output_progress_;
  char first_received_byte_ = 0; ///< The client's first byte; 0 until it arrives.
  bool input_closed_ = false;
};

} // namespace quorate::web
