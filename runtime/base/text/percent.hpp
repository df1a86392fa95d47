// Percent encoding (RFC 3986). Store keys, directory names and certificates contain its results.
//
// Thread safety: pure functions. Complexity: linear.
#pragma once

#include "quorate/export.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace quorate::base {

/// Returns whether a character stays unescaped. It must be false for `%`.
using plain_characters = bool (*)(char);

/// Letters, digits, `-`, `.`, `_` and `~`.
QUORATE_EXPORT bool is_uri_unreserved(char character) noexcept;

/// Writes each other byte as `%` and two uppercase hexadecimal digits.
QUORATE_EXPORT std::string percent_encoded(std::string_view bytes,
                                           plain_characters is_plain = is_uri_unreserved);

/// Leaves malformed escapes unchanged.
QUORATE_EXPORT std::string percent_decoded(std::string_view text);

/// Returns nothing unless `text` is a result of `percent_encoded`, so no name has two spellings.
QUORATE_EXPORT std::optional<std::string> strictly_percent_decoded(
  std::string_view text, plain_characters is_plain = is_uri_unreserved);

/// Returns a name for a file or a URL's path. Only letters, digits, `_`, `-` and a `.` that isn't
/// the first character stay unescaped.
QUORATE_EXPORT std::string to_path_segment(std::string_view name);

} // namespace quorate::base
