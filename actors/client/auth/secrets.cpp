#include "actors/client/auth/secrets.hpp"

#include "quorate/access_control.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/text/hex.hpp"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <memory>

namespace quorate {

namespace {

constexpr std::size_t password_bytes_max = 72; ///< bcrypt ignores further bytes.
constexpr std::size_t bcrypt_hash_bytes = 60;
constexpr unsigned long bcrypt_cost = 10; ///< The bcrypt work factor. etcd uses the same value.

bool is_valid_bcrypt_input(std::string_view password) {
  return password.size() <= password_bytes_max && password.find('\0') == std::string_view::npos;
}

/// Returns the hash, or "" on failure.
std::string bcrypt(std::string_view password, const char* setting) {
  const auto scratch = std::make_unique<crypt_data>();
  std::string phrase{password};
  const char* hashed = crypt_rn(phrase.c_str(), setting, scratch.get(), sizeof(crypt_data));
  std::string out = hashed != nullptr ? hashed : "";
  OPENSSL_cleanse(phrase.data(), phrase.size());
  OPENSSL_cleanse(scratch.get(), sizeof(crypt_data));
  return out;
}

} // namespace

result<password_hash> password_hash::of(std::string_view password) {
  if (!is_valid_bcrypt_input(password))
    return make_error(errc::invalid_argument,
                      "A password is limited to 72 bytes, and must not contain a zero byte.");
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
  password_hash out;
  if (crypt_gensalt_rn("$2a$", bcrypt_cost, nullptr, 0, salt.data(), salt.size()) != nullptr)
    out.text_ = bcrypt(password, salt.data());
  if (out.text_.empty())
    return make_error(errc::tls_unusable, "This system's libcrypt doesn't support bcrypt.");
  return out;
}

/// Rejects a bcrypt cost above 15: each increment doubles the hashing time, and any client can
/// trigger hashing with a login attempt.
result<password_hash> password_hash::parse(std::string_view text) {
  constexpr std::string_view
    digits = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  const auto kind = text.substr(0, 4);
  if (text.size() != bcrypt_hash_bytes || (kind != "$2a$" && kind != "$2b$" && kind != "$2y$")
      || text.substr(4, 3) < "04$" || text.substr(4, 3) > "15$" || text[5] < '0' || text[5] > '9'
      || text[6] != '$' || text.find_first_not_of(digits, 7) != std::string_view::npos)
    return make_error(
      errc::invalid_argument,
      "The hash isn't a bcrypt hash with a cost of 4 to 15, such as $2a$10$ followed by 53 "
      "characters.");
  password_hash out;
  out.text_ = text;
  return out;
}

namespace api {

/// An empty password never matches, even if an older release stored its hash. Only the first 72
/// bytes are compared, as in etcd.
bool password_matches(std::string_view password, const std::string& hash) {
  password = password.substr(0, password_bytes_max);
  const bool is_known = static_cast<bool>(password_hash::parse(hash));
  const auto found = bcrypt(password, is_known ? hash.c_str() : "$2a$10$......................");
  return is_known && !password.empty() && is_valid_bcrypt_input(password)
         && found.size() == hash.size()
         && CRYPTO_memcmp(found.data(), hash.data(), hash.size()) == 0;
}

std::uint64_t generate_secret_number() noexcept {
  std::uint64_t out = 0;
  const int status = RAND_bytes(reinterpret_cast<unsigned char*>(&out), sizeof(out));
  QUORATE_CHECK(status == 1, "RAND_bytes", status);
  return out;
}

result<std::string> generate_token() {
  std::array<unsigned char, 24> bits{};
  if (RAND_bytes(bits.data(), bits.size()) != 1)
    return make_error(errc::tls_unusable, "OpenSSL can't generate random numbers.");
  std::string out;
  for (const auto each : bits)
    out += base::hex_digits(each);
  return out;
}

std::string hash_of_token(std::string_view token) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> out{};
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(), out.data());
  return {out.begin(), out.end()};
}

} // namespace api

} // namespace quorate
