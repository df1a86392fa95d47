// Formats numbers in hexadecimal, with lowercase digits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace quorate::base {

/// Returns the number's last `digits` digits, with leading zeros.
inline std::string fixed_hex(std::uint64_t number, std::size_t digits) {
  std::string out(digits, '0');
  for (; digits > 0; number >>= 4)
    out[--digits] = "0123456789abcdef"[number & 15];
  return out;
}

inline std::string hex_digits(unsigned char byte) {
  return fixed_hex(byte, 2);
}

} // namespace quorate::base
