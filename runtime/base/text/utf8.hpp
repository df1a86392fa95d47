// Decodes, validates and truncates UTF-8 (RFC 3629).
//
// Thread safety: pure functions. Complexity: linear.
#pragma once

#include "quorate/export.hpp"

#include <cstddef>
#include <string_view>

namespace quorate::base {

struct utf8_character {
  char32_t code_point = 0;
  std::size_t size = 0; ///< In bytes. Zero if the text doesn't start with a valid character.

  /// Includes the C1 controls, which some terminals obey.
  bool is_control() const noexcept {
    return code_point < 0x20 || (code_point >= 0x7F && code_point < 0xA0);
  }
};

QUORATE_EXPORT utf8_character decode_utf8_character(std::string_view text) noexcept;

/// Like `decode_utf8_character`, but needs no call for ASCII.
inline utf8_character first_utf8_character(std::string_view text) noexcept {
  const bool is_ascii = !text.empty() && static_cast<unsigned char>(text.front()) < 0x80;
  return is_ascii ? utf8_character{static_cast<char32_t>(text.front()), 1}
                  : decode_utf8_character(text);
}

QUORATE_EXPORT bool is_utf8(std::string_view text) noexcept;

inline bool is_utf8_continuation(char byte) noexcept {
  return (static_cast<unsigned char>(byte) & 0xC0U) == 0x80U;
}

/// Returns at most the first `bytes_max` bytes of `text`, without splitting a character.
QUORATE_EXPORT std::string_view truncate_utf8(std::string_view text,
                                              std::size_t bytes_max) noexcept;

} // namespace quorate::base
