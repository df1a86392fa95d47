// The ledger's tokens and password hashes, by OpenSSL. The functions throw if OpenSSL fails.
#pragma once

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

namespace ledger {

using secret = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

inline std::string to_hex(const secret& bytes, bool has_succeeded) {
  if (!has_succeeded)
    throw std::runtime_error{"OpenSSL has failed."};
  std::string out;
  for (const auto byte : bytes)
    out.append(1, "0123456789abcdef"[byte >> 4U]).append(1, "0123456789abcdef"[byte & 15U]);
  return out;
}

inline std::string random_token() {
  secret out{};
  return to_hex(out, RAND_bytes(out.data(), out.size()) == 1);
}

inline std::string sha256(std::string_view text) {
  secret out{};
  return to_hex(
    out, EVP_Digest(text.data(), text.size(), out.data(), nullptr, EVP_sha256(), nullptr) == 1);
}

/// `cost` is scrypt's N, a power of two. A hash takes that many KiB of memory.
inline std::string hash_password(std::string_view password, const std::string& salt,
                                 std::uint64_t cost) {
  constexpr std::uint64_t block_size = 8;
  constexpr std::uint64_t parallelism = 5;
  secret out{};
  return to_hex(out,
                EVP_PBE_scrypt(password.data(), password.size(),
                               reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
                               cost, block_size, parallelism, UINT64_MAX, out.data(), out.size())
                  == 1);
}

/// Takes the same time wherever the texts differ.
inline bool is_same_secret(const std::string& a, const std::string& b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

} // namespace ledger
