// Base64 (RFC 4648), as header fields and etcd's hashed passwords have it.
#pragma once

#include <string>
#include <string_view>

namespace quorate::web {

/// Up to the first character that is no digit of it.
std::string from_base64(std::string_view text);

std::string to_base64(std::string_view bytes);

} // namespace quorate::web
