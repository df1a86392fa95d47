// UTF-8 validation.
//
// Thread safety: pure functions. Complexity: linear.
#pragma once

#include <cstddef>
#include <string_view>

namespace quorate::base {

/// Returns the byte length of the first character, or 0 if it isn't valid UTF-8 (RFC 3629).
inline std::size_t utf8_character_length(std::string_view text) noexcept {
  const auto byte_at = [&](std::size_t i) {
    return i < text.size() ? static_cast<unsigned char>(text[i]) : 0U;
  };
  const auto first = byte_at(0);
  if (first < 0x80)
    return 1;
  if (first < 0xC2 || first > 0xF4)
    return 0;
  const std::size_t size = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  for (std::size_t i = 1; i < size; ++i)
    if ((byte_at(i) & 0xC0U) != 0x80U)
      return 0;
  const auto second = byte_at(1);
  const bool overlong = (first == 0xE0 && second < 0xA0) || (first == 0xF0 && second < 0x90);
  const bool surrogate = first == 0xED && second >= 0xA0;
  const bool beyond = first == 0xF4 && second >= 0x90;
  return overlong || surrogate || beyond ? 0 : size;
}

inline bool is_utf8(std::string_view text) noexcept {
  while (!text.empty()) {
    const auto size = utf8_character_length(text);
    if (size == 0)
      return false;
    text.remove_prefix(size);
  }
  return true;
}

} // namespace quorate::base
