#include "runtime/base/text/utf8.hpp"

#include <openssl/asn1.h>

#include <algorithm>

namespace quorate::base {

utf8_character decode_utf8_character(std::string_view text) noexcept {
  constexpr unsigned long code_point_max = 0x10FFFF;
  unsigned long code_point = 0;
  const int size = UTF8_getc(reinterpret_cast<const unsigned char*>(text.data()),
                             static_cast<int>(std::min<std::size_t>(text.size(), 4)), &code_point);
  if (size <= 0 || code_point > code_point_max)
    return {};
  return {static_cast<char32_t>(code_point), static_cast<std::size_t>(size)};
}

bool is_utf8(std::string_view text) noexcept {
  while (!text.empty()) {
    const auto size = first_utf8_character(text).size;
    if (size == 0)
      return false;
    text.remove_prefix(size);
  }
  return true;
}

std::string_view truncate_utf8(std::string_view text, std::size_t bytes_max) noexcept {
  if (text.size() <= bytes_max)
    return text;
  while (bytes_max > 0 && is_utf8_continuation(text[bytes_max]))
    --bytes_max;
  return text.substr(0, bytes_max);
}

} // namespace quorate::base
