// Formats numbers for human-readable messages.
//
// Thread safety: a pure function.
#pragma once

#include <cstdint>
#include <string>

namespace quorate::base {

/// Formats `x` with thousands separators, such as `1,200`.
inline std::string format_with_commas(std::uint64_t x) {
  auto out = std::to_string(x);
  for (auto at = out.size(); at > 3; at -= 3)
    out.insert(at - 3, ",");
  return out;
}

} // namespace quorate::base
