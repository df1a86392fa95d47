// Converts unsigned numbers to and from big-endian bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::base {

/// Appends the lowest `bytes` bytes of `number`, at most 8.
inline void append_big_endian(std::string& out, std::uint64_t number, std::size_t bytes) {
  while (bytes-- > 0)
    out += static_cast<char>(number >> (8 * bytes));
}

/// Ignores all bytes before the last 8.
inline std::uint64_t read_big_endian(std::string_view bytes) noexcept {
  std::uint64_t out = 0;
  for (const auto each : bytes)
    out = out << 8 | static_cast<unsigned char>(each);
  return out;
}

} // namespace quorate::base
