// Base64 (RFC 4648), as used in JSON, HTTP headers and etcd's password hashes.
#pragma once

#include "quorate/export.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace quorate::base {

/// Decodes `text` up to the first character that isn't valid base64.
QUORATE_EXPORT std::string from_base64(std::string_view text);

/// Accepts both alphabets, whitespace, and missing padding. Returns nothing for other text.
QUORATE_EXPORT std::optional<std::string> from_lenient_base64(std::string_view text);

QUORATE_EXPORT std::string to_base64(std::string_view bytes);

} // namespace quorate::base
