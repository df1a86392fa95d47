// Makes untrusted text safe for one line of standard error.
#pragma once

#include "runtime/base/text/hex.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::api {

/// Escapes backslashes and all bytes but printable ASCII, and truncates long text.
inline std::string escape_to_single_line(std::string_view text) {
  constexpr std::size_t bytes_max = 2'048;
  std::string line;
  for (const char character : text.substr(0, bytes_max)) {
    const auto byte = static_cast<unsigned char>(character);
    if (character == '\\' || character == '\n')
      line += {'\\', character == '\n' ? 'n' : '\\'};
    else if (byte < ' ' || byte > '~')
      line += "\\x" + base::hex_digits(byte);
    else
      line += character;
  }
  return text.size() > bytes_max ? line + "..." : line;
}

} // namespace quorate::api
