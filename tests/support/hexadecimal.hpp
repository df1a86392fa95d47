// Converts between bytes and hexadecimal text, for golden samples.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::base {

inline std::string hexadecimal(std::string_view bytes) {
  constexpr auto digits = "0123456789abcdef";
  std::string out;
  for (const auto c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    out += digits[byte >> 4];
    out += digits[byte & 15];
  }
  return out;
}

inline std::string from_hexadecimal(const std::string& digits) {
  std::string out;
  for (std::size_t i = 0; i + 1 < digits.size(); i += 2)
    out += static_cast<char>(std::stoi(digits.substr(i, 2), nullptr, 16));
  return out;
}

} // namespace quorate::base
