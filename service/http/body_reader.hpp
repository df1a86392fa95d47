// Parses the body of a request, which has a known length or comes in chunks (RFC 9112,
// section 7.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::web {

/// Rejects any ambiguous framing, which would allow request smuggling through a proxy.
///
/// Thread safety: not thread-safe.
class body_reader {
public:
  /// Without `length`, the body is chunked. `line_bytes_max` limits each chunk header, and the
  /// total size of the trailer.
  body_reader(std::optional<std::uint64_t> length, std::size_t bytes_max,
              std::size_t line_bytes_max);

  /// Parses a prefix of `bytes`, and returns the number of bytes consumed. Appends to `body`, which
  /// must contain nothing but this body.
  std::size_t consume(std::string_view bytes, std::string& body);

  bool is_complete() const noexcept {
    return is_complete_;
  }
  /// Returns the HTTP status for an invalid body (400, 413 or 431), or 0.
  int error_status() const noexcept {
    return error_status_;
  }

private:
  enum class framing_line : std::uint8_t { size, end_of_chunk, trailer };

  std::size_t read_line(std::string_view bytes, std::size_t body_size);
  void parse_chunk_size(std::string_view text, std::size_t body_size);

  const bool is_chunked_;
  const std::size_t bytes_max_;
  const std::size_t line_bytes_max_;
  std::uint64_t remaining_bytes_; ///< Bytes left in the current chunk, or in an unchunked body.
  framing_line expected_framing_line_ = framing_line::size;
  std::size_t trailer_bytes_ = 0;
  bool is_complete_ = false;
  int error_status_ = 0;
};

} // namespace quorate::web
