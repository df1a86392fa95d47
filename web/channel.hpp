// Reads and writes the bytes of one connection, with or without TLS. It never blocks: the owner of
// the socket waits until there is something to read, or room to write.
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

/// Thread safety: none.
class channel {
public:
  /// Called once: with true when the system has taken all the bytes, with false if it never will.
  using on_sent = std::function<void(bool sent)>;

  enum class progress : std::uint8_t { some, none, broken };

  /// The connection is plain if there is no `secure`. The caller keeps the socket, which must not
  /// block.
  channel(int socket, std::optional<secure_connection> secure);

  /// Appends a piece of what has come; the rest waits, so that other connections get their turn.
  /// Call `flush` afterwards also on `none`: TLS may have produced output.
  progress receive(std::string& input);
  /// Whether the client has said that it sends nothing more.
  bool is_input_closed() const noexcept {
    return input_closed_;
  }

  /// Queues the bytes; `flush` sends them.
  void send(std::string bytes, on_sent callback = {});
  /// Gives the system as much as it takes, and calls the callbacks of what it has taken.
  progress flush();
  bool has_output() const noexcept {
    return !unsent_.empty() || encrypted_offset_ < encrypted_.size();
  }

  /// Tells the client that nothing more is sent. To be called when there is no output left.
  void shutdown_output();
  /// Drops all output, and calls its callbacks.
  void discard();

  /// Null if the connection is plain, or TLS isn't established yet.
  const secure_connection* secure() const noexcept {
    return secure_ && secure_->established() ? &*secure_ : nullptr;
  }
  /// Whether bytes can be exchanged: always true of a plain connection.
  bool is_established() const noexcept {
    return !secure_ || secure_->established();
  }
  /// Whether the client has begun to agree on TLS.
  bool is_handshaking() const noexcept {
    return !is_established() && first_byte_ != 0;
  }
  /// After `receive` has failed: true if the client speaks HTTP without TLS. The channel is plain
  /// from then on, so that an answer can tell the client about it.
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
  std::list<piece> unsent_;       ///< Not encrypted yet, if there is TLS.
  std::size_t unsent_offset_ = 0; ///< How much of the first piece is done.
  std::string encrypted_;         ///< Encrypted, and not all of it sent.
  std::size_t encrypted_offset_ = 0;
  std::list<on_sent> encrypted_callbacks_; ///< Of the pieces that end within `sealed_`.
  char first_byte_ = 0;                    ///< From the client; 0 until it has sent something.
  bool input_closed_ = false;
};

} // namespace quorate::web
