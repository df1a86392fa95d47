// Passwords and tokens, by libcrypt and OpenSSL.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/result.hpp"

#include <string>
#include <string_view>

namespace quorate::api {

/// Takes as long for an empty `hash`, which no password matches.
bool password_matches(std::string_view password, const std::string& hash);

/// 192 random bits, in hexadecimal digits.
result<std::string> generate_token();
/// SHA-256.
std::string hash_of_token(std::string_view token);

} // namespace quorate::api
