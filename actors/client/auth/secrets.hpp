// Password hashing and token generation, using libcrypt and OpenSSL.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::api {

/// Verifies a password. An empty `hash` never matches, but takes just as long to check.
bool password_matches(std::string_view password, const std::string& hash);

/// Returns 192 random bits as a hexadecimal string.
result<std::string> generate_token();
/// Returns 64 random bits. Aborts if OpenSSL has none.
std::uint64_t generate_secret_number() noexcept;
/// Returns the token's SHA-256.
std::string hash_of_token(std::string_view token);

} // namespace quorate::api
