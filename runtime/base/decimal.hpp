// Parses the decimal numbers in keys, values and layouts.
//
// Thread safety: a pure function.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace quorate::base {

/// Parses a decimal number. Returns nullopt if `text` contains anything else.
inline std::optional<std::uint64_t> parse_decimal(std::string_view text) {
  std::uint64_t out = 0;
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, out);
  return read.ec == std::errc{} && read.ptr == end ? std::optional{out} : std::nullopt;
}

} // namespace quorate::base
