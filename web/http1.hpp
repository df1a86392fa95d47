// Parses requests of HTTP/1.1, and writes the heads of answers. Knows no sockets.
#pragma once

#include "web/exchange.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::web {

/// Parses one request that may come in any pieces. Beside the body, it keeps no more than the
/// maximum length of a head.
///
/// Thread safety: none.
class request_reader {
public:
  enum class progress : std::uint8_t { incomplete, complete, invalid };

  /// With `body_bytes_max` 0, a request ends with its head, whatever the client sends behind it.
  request_reader(std::size_t head_bytes_max, std::size_t body_bytes_max);
  request_reader(request_reader&&) noexcept;
  request_reader& operator=(request_reader&&) noexcept;
  ~request_reader();

  /// Parses from the front of `bytes`, and returns how many are done. Pass the others again, with
  /// more behind them.
  std::size_t consume(std::string_view bytes);

  progress state() const noexcept;

  /// Whether the client waits for `100 Continue` before it sends the body. True once.
  bool needs_continue();

  // What to answer to an invalid request.
  int status() const noexcept;
  const std::string& error_message() const noexcept;

  /// Moves out what has been parsed: everything, if it is complete. To be called once.
  request take_request();

  /// Whether another request may follow a complete one on the same connection.
  bool keeps_alive() const noexcept;
  /// Whether an answer may come in chunks, which HTTP/1.0 doesn't know.
  bool supports_chunks() const noexcept;

private:
  class parser;
  std::unique_ptr<parser> parser_;
};

/// How a client recognizes the end of a body.
enum class body_framing : std::uint8_t { by_length, by_chunks, by_closing };

/// The head of an answer. `body_bytes` only matters for a body that ends `by_length`.
std::string format_response_head(const response& reply, body_framing framing,
                                 std::size_t body_bytes, bool keeps_alive);

/// Whether answers with this status have a body at all.
bool has_body(int status) noexcept;

/// One chunk of a body. An empty one ends the body.
std::string encode_chunk(std::string_view bytes);

/// Decodes `%20` and the like. An incomplete code stays as it is.
std::string percent_decoded(std::string_view text);

} // namespace quorate::web
