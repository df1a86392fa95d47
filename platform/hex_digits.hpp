// Formats a byte in hexadecimal.
#pragma once

#include <string>

namespace quorate::platform {

/// Returns two lower-case digits.
inline std::string hex_digits(unsigned char byte) {
  constexpr const char* digits = "0123456789abcdef";
  return {digits[byte >> 4U], digits[byte & 0xFU]};
}

} // namespace quorate::platform
