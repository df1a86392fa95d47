// Non-blocking reads and writes on one connection, with or without TLS. The socket's owner waits
// for readiness.
#pragma once

#include <quorate/result.hpp>
#include <quorate/secure_server.hpp>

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
  /// Called once: with true when the kernel has accepted all bytes, with false if they are
  /// discarded.
  using on_sent = std::function<void(bool sent)>;

  enum class progress : std::uint8_t { some, none, broken };

  /// Without `secure`, the connection is plaintext. The socket must be non-blocking, and the caller
  /// keeps ownership.
  channel(int socket, std::optional<secure_connection> secure);

  /// Appends a bounded amount of input, so that other connections aren't starved. Call `flush`
  /// afterwards, even on `none`, because TLS may have produced output.
  progress receive(std::string& input);
  /// Returns whether the client has closed its sending side.
  bool is_input_closed() const noexcept {
    return input_closed_;
  }

  /// Queues the bytes; `flush` sends them.
  void send(std::string bytes, on_sent callback = {});
  /// Writes as much queued output as the socket accepts, and calls the callbacks of completed
  /// writes.
  progress flush();
  bool has_output() const noexcept {
    return !unsent_.empty() || encrypted_offset_ < encrypted_.size();
  }

  /// Shuts down the sending side. Call only after all output is flushed.
  void shutdown_output();
  /// Discards all queued output, and calls its callbacks with false.
  void discard();

  /// Returns null if the connection is plaintext, or the TLS handshake isn't complete.
  const secure_connection* secure() const noexcept {
    return secure_ && secure_->established() ? &*secure_ : nullptr;
  }
  /// Returns whether application data can be exchanged, which is always true without TLS.
  bool is_established() const noexcept {
    return !secure_ || secure_->established();
  }
  /// Returns whether a TLS handshake is in progress.
  bool is_handshaking() const noexcept {
    return !is_established() && first_byte_ != 0;
  }
  /// Call after `receive` has failed. If the client sent plaintext HTTP to a TLS port, switches to
  /// plaintext so that an error response can be sent, and returns true.
  bool fall_back_to_plain();

private:
  struct piece {
    std::string bytes;
    on_sent callback;
  };

  progress flush_plain();
  progress flush_encrypted();
  bool encrypt_more();
  void complete_first_piece();

  const int socket_;
  std::optional<secure_connection> secure_;
  std::list<piece> unsent_;       ///< Queued output, before encryption.
  std::size_t unsent_offset_ = 0; ///< Bytes of the first piece that are already consumed.
  std::string encrypted_;         ///< Encrypted output that isn't completely sent.
  std::size_t encrypted_offset_ = 0;
  /// Callbacks of the pieces that end within `encrypted_`.
  std::list<on_sent> encrypted_callbacks_;
  char first_byte_ = 0; ///< The client's first byte; 0 until it arrives.
  bool input_closed_ = false;
};

} // namespace quorate::web
