// Parses the body of a request, which has a known length or comes in chunks (RFC 9112,
// section 7.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::web {

/// Strict: it refuses what two programs could parse differently, because a proxy in front of the
/// server could then be made to see other requests than the server does.
///
/// Thread safety: none.
class body_reader {
public:
  /// Without a length, the body comes in chunks. `line_bytes_max` bounds each line between them,
  /// and all lines behind the last one together.
  body_reader(std::optional<std::uint64_t> length, std::size_t bytes_max,
              std::size_t line_bytes_max);

  /// Parses from the front of `bytes`, and returns how many are done. Appends the body to `to`,
  /// which must contain nothing else.
  std::size_t consume(std::string_view bytes, std::string& body);

  bool is_complete() const noexcept {
    return is_complete_;
  }
  /// The status to refuse it with: 400, 413 or 431; 0 if nothing is wrong.
  int error_status() const noexcept {
    return error_status_;
  }

private:
  enum class line : std::uint8_t { size, end_of_chunk, trailer };

  std::size_t read_line(std::string_view bytes, std::size_t body_size);
  void read_size(std::string_view text, std::size_t body_size);

  const bool is_chunked_;
  const std::size_t bytes_max_;
  const std::size_t line_bytes_max_;
  std::uint64_t remaining_bytes_; ///< Bytes that are missing of the chunk, or of the whole body.
  line expected_line_ = line::size;
  std::size_t trailer_bytes_ = 0;
  bool is_complete_ = false;
  int error_status_ = 0;
};

} // namespace quorate::web
