// Base64 (RFC 4648), as used in HTTP headers and etcd's password hashes.
#pragma once

#include <string>
#include <string_view>

namespace quorate::web {

/// Decodes `text` up to the first character that isn't valid base64.
std::string from_base64(std::string_view text);

std::string to_base64(std::string_view bytes);

} // namespace quorate::web
