#include "service/http/body_reader.hpp"

#include <algorithm>
#include <charconv>

namespace quorate::web {

body_reader::body_reader(std::optional<std::uint64_t> length, std::size_t bytes_max,
                         std::size_t line_bytes_max)
  : is_chunked_(!length),
    bytes_max_(bytes_max),
    line_bytes_max_(line_bytes_max),
    remaining_bytes_(length.value_or(0)),
    is_complete_(length && *length == 0),
    error_status_(length && *length > bytes_max ? 413 : 0) {
  // nop
}

std::size_t body_reader::consume(std::string_view bytes, std::string& body) {
  std::size_t used = 0;
  while (!is_complete_ && error_status_ == 0 && used < bytes.size()) {
    if (remaining_bytes_ == 0) {
      const auto line = read_line(bytes.substr(used), body.size());
      if (line == 0)
        break;
      used += line;
      continue;
    }
    const auto some = bytes.substr(used, std::min<std::uint64_t>(remaining_bytes_, bytes.size()));
    body += some;
    used += some.size();
    remaining_bytes_ -= some.size();
    is_complete_ = remaining_bytes_ == 0 && !is_chunked_;
  }
  return used;
}

/// Parses one framing line, and returns its length, or 0 if it is incomplete or invalid.
std::size_t body_reader::read_line(std::string_view bytes, std::size_t body_size) {
  const auto end = bytes.find('\n');
  // Counts the line break even if it hasn't arrived yet.
  const auto size = (end == std::string_view::npos ? bytes.size() : end) + 1;
  if (trailer_bytes_ + size > line_bytes_max_) {
    error_status_ = 431;
    return 0;
  }
  if (end == std::string_view::npos)
    return 0;
  const auto text = bytes.substr(0, end);
  if (text.empty() || text.find('\r') != text.size() - 1) { // A line must end with its only CR.
    error_status_ = 400;
    return 0;
  }
  switch (expected_framing_line_) {
  case framing_line::size:
    parse_chunk_size(text.substr(0, text.size() - 1), body_size);
    break;
  case framing_line::end_of_chunk:
    error_status_ = text.size() == 1 ? 0 : 400;
    expected_framing_line_ = framing_line::size;
    break;
  case framing_line::trailer: // Trailer fields are ignored.
    is_complete_ = text.size() == 1;
    trailer_bytes_ += size;
    break;
  }
  return error_status_ == 0 ? size : 0;
}

void body_reader::parse_chunk_size(std::string_view text, std::size_t body_size) {
  const auto* begin = text.data();
  const auto* end = begin + text.size();
  const auto parsed = std::from_chars(begin, end, remaining_bytes_, 16);
  // Blanks and extensions may follow, which are ignored.
  const auto rest = text.substr(static_cast<std::size_t>(parsed.ptr - begin));
  const auto next = rest.find_first_not_of(" \t");
  if (parsed.ec != std::errc{} || (next != std::string_view::npos && rest[next] != ';'))
    error_status_ = 400;
  else if (remaining_bytes_ > bytes_max_ - body_size)
    error_status_ = 413;
  expected_framing_line_ = remaining_bytes_ > 0 ? framing_line::end_of_chunk
                                                : framing_line::trailer;
}

} // namespace quorate::web
