// Base64 (RFC 4648), as used in JSON, HTTP headers and etcd's password hashes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::platform {

/// Decodes `text` up to the first character that isn't valid base64.
std::string from_base64(std::string_view text);

/// Accepts both alphabets, whitespace, and missing padding. Returns nothing for other text.
std::optional<std::string> from_lenient_base64(std::string_view text);

std::string to_base64(std::string_view bytes);

} // namespace quorate::platform
