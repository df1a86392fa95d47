// Parses HTTP/1.1 requests and formats response headers, without I/O.
#pragma once

#include "service/http/exchange.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::web {

/// Parses one request incrementally. Apart from the body, buffers at most `head_bytes_max` bytes.
///
/// Thread safety: not thread-safe.
class request_reader {
public:
  enum class progress : std::uint8_t { incomplete, complete, invalid };

  /// If `body_bytes_max` is 0, a request is complete after its headers, and any body stays unread.
  request_reader(std::size_t head_bytes_max, std::size_t body_bytes_max);
  request_reader(request_reader&&) noexcept;
  request_reader& operator=(request_reader&&) noexcept;
  ~request_reader();

  /// Parses a prefix of `bytes`, and returns the number of bytes consumed. Pass the remainder again
  /// when more input has arrived.
  std::size_t consume(std::string_view bytes);

  progress state() const noexcept;

  /// Returns the bytes to charge to the request budget, given that `unconsumed` bytes are waiting.
  /// A head or a body is free up to `unbudgeted_body_bytes_max`. Beyond that, an incomplete head or
  /// a chunked body is expected to have the maximum size.
  std::size_t budgeted_bytes(std::size_t unconsumed) const;

  /// Returns true, once, if the client waits for `100 Continue` before it sends the body.
  bool should_send_100_continue();

  // The HTTP status and the message for an invalid request.
  int error_status() const noexcept;
  const std::string& error_message() const noexcept;

  /// Moves out the request as parsed so far. Call at most once.
  request take_request();

  /// Returns whether the connection may be reused after this complete request.
  bool keeps_alive() const noexcept;
  /// Returns whether the response may be chunked, which HTTP/1.0 doesn't support.
  bool supports_chunks() const noexcept;

private:
  class parser;
  std::unique_ptr<parser> parser_;
};

/// How a client recognizes the end of a body.
enum class body_framing : std::uint8_t { by_length, by_chunks, by_connection_close };

/// Formats the status line and headers. `body_bytes` is only used with `by_length`.
std::string format_response_head(const response& reply, body_framing framing,
                                 std::size_t body_bytes, bool keeps_alive);

/// Returns whether responses with this status may have a body.
bool status_allows_body(int status) noexcept;

/// Encodes one HTTP chunk. An empty chunk terminates the body.
std::string encode_chunk(std::string_view bytes);

} // namespace quorate::web
