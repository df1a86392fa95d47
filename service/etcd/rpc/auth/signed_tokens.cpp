#include "service/etcd/rpc/auth/signed_tokens.hpp"

#include "platform/bounded_read.hpp"

#include <jwt.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <cstdlib>

namespace quorate::etcd {

namespace {

using jwt_ptr = std::unique_ptr<jwt_t, decltype(&jwt_free)>;

/// Maximum size of a key file. Even an RSA key of 16,384 bits takes only 13 KiB.
constexpr std::size_t jwt_key_bytes_max = std::size_t{64} << 10;

error unusable_keys_error(const std::string& why) {
  return make_error(errc::invalid_argument, "The keys for JWTs can't be used: " + why);
}

result<std::string> read_jwt_key(const std::string& path) {
  if (path.empty())
    return std::string{};
  auto key = platform::read_file_bounded(path, jwt_key_bytes_max).value_or("");
  if (key.empty() || key.size() > jwt_key_bytes_max)
    return unusable_keys_error("'" + path + "' can't be read, is empty, or is too long for a key.");
  return key;
}

/// Derives the PEM public key from a PEM private key.
result<std::string> public_key_of(const std::string& private_key, const std::string& path) {
  using bio_ptr = std::unique_ptr<BIO, decltype(&BIO_free)>;
  const bio_ptr in{BIO_new_mem_buf(private_key.data(), static_cast<int>(private_key.size())),
                   BIO_free};
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key{
    PEM_read_bio_PrivateKey(in.get(), nullptr, no_passphrase, nullptr), EVP_PKEY_free};
  const bio_ptr out{BIO_new(BIO_s_mem()), BIO_free};
  if (key == nullptr || PEM_write_bio_PUBKEY(out.get(), key.get()) != 1) {
    ERR_clear_error();
    return unusable_keys_error("'" + path + "' contains no unencrypted PEM private key.");
  }
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

const unsigned char* key_bytes(const std::string& key) {
  return reinterpret_cast<const unsigned char*>(key.data());
}

long unix_seconds_after(std::chrono::milliseconds from_now) {
  const auto then = (std::chrono::system_clock::now() + from_now).time_since_epoch();
  return static_cast<long>(std::chrono::duration_cast<std::chrono::seconds>(then).count());
}

} // namespace

result<std::shared_ptr<const signed_tokens>> signed_tokens::open(const token_options& options) {
  if (options.jwt_key_file.empty() && options.jwt_public_key_file.empty())
    return std::shared_ptr<const signed_tokens>{};
  const auto method = jwt_str_alg(options.jwt_method.c_str());
  if (method == JWT_ALG_NONE || method == JWT_ALG_INVAL)
    return unusable_keys_error("there is no method '" + options.jwt_method + "'.");
  const bool has_secret = method == JWT_ALG_HS256 || method == JWT_ALG_HS384
                          || method == JWT_ALG_HS512;
  if (has_secret && !options.jwt_public_key_file.empty())
    return unusable_keys_error(options.jwt_method + " uses a shared secret, not a public key.");
  auto signing = read_jwt_key(options.jwt_key_file);
  auto checking = !options.jwt_public_key_file.empty() ? read_jwt_key(options.jwt_public_key_file)
                  : has_secret || !signing             ? signing
                                           : public_key_of(*signing, options.jwt_key_file);
  if (!signing || !checking)
    return signing ? checking.error() : signing.error();
  if (!has_secret && checking->find("PUBLIC KEY-----") == std::string::npos)
    return unusable_keys_error("'" + options.jwt_public_key_file + "' contains no PEM public key.");
  auto out = std::make_shared<signed_tokens>();
  out->jwt_algorithm_ = method;
  out->signing_key_ = std::move(*signing);
  out->verification_key_ = std::move(*checking);
  if (!out->signing_key_.empty()) {
    const auto sample = out->sign({proof::jwt, "sample", 0, false}, std::chrono::minutes{1});
    if (!sample || out->verify(*sample).holder.by != proof::jwt)
      return unusable_keys_error("they aren't a PEM key pair for " + options.jwt_method + '.');
  }
  return std::shared_ptr<const signed_tokens>{std::move(out)};
}

result<std::string> signed_tokens::sign(const principal& holder,
                                        std::chrono::milliseconds ttl) const {
  jwt_t* made = nullptr;
  if (signing_key_.empty() || jwt_new(&made) != 0)
    return make_error(errc::invalid_argument, "This endpoint has no key to sign tokens with.");
  const jwt_ptr token{made, jwt_free};
  const bool is_complete = jwt_add_grant(made, "username", holder.user.c_str()) == 0
                           && jwt_add_grant_int(
                                made, "revision",
                                static_cast<long>(to_etcd_auth_revision(holder.revision)))
                                == 0
                           && jwt_add_grant_int(made, "exp", unix_seconds_after(ttl)) == 0
                           && jwt_set_alg(made, static_cast<jwt_alg_t>(jwt_algorithm_),
                                          key_bytes(signing_key_),
                                          static_cast<int>(signing_key_.size()))
                                == 0;
  // Reject a user name with a zero byte, because libjwt would truncate it to another user's name.
  const std::unique_ptr<char, decltype(&std::free)> text{
    is_complete && holder.user.find('\0') == std::string::npos ? jwt_encode_str(made) : nullptr,
    std::free};
  if (text == nullptr)
    return make_error(errc::invalid_argument, "No token can be signed for this user.");
  return std::string{text.get()};
}

token_state signed_tokens::verify(const std::string& token, bool may_be_expired) const {
  jwt_t* read = nullptr;
  if (jwt_decode(&read, token.c_str(), key_bytes(verification_key_),
                 static_cast<int>(verification_key_.size()))
      != 0)
    return {};
  const jwt_ptr kept{read, jwt_free};
  const char* user = jwt_get_grant(read, "username");
  const auto revision = jwt_get_grant_int(read, "revision");
  const auto expires_s = jwt_get_grant_int(read, "exp");
  const auto now_s = unix_seconds_after({});
  // Check the algorithm here, because libjwt trusts the token's algorithm and would use a public
  // key as an HMAC secret.
  if (jwt_get_alg(read) != jwt_algorithm_ || user == nullptr || revision < 1
      || (expires_s <= now_s && !may_be_expired))
    return {};
  constexpr long day_s = 86'400; // Cached tokens are verified again after a day.
  return {
    {proof::jwt, user, static_cast<std::uint64_t>(revision) - to_etcd_auth_revision(0), false},
    std::chrono::seconds{std::min(expires_s - now_s, day_s)}};
}

} // namespace quorate::etcd
