#include "runtime/tls/shared_secret.hpp"

#include "runtime/tls/authority.hpp"
#include "runtime/tls/openssl.hpp"

#include <openssl/core_names.h>
#include <openssl/kdf.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

namespace quorate::tls {

namespace {

constexpr std::size_t secret_length_min = 32;
constexpr std::size_t secrets_max = 2;

error invalid_secret_error(const std::string& cause) {
  return make_error(errc::tls_unusable, cause + "; create a secret with 'openssl rand -hex 32'.");
}

/// Returns the secrets in a secret file, one per line. Ignores a byte order mark, empty lines and
/// surrounding whitespace.
result<std::vector<std::string_view>> split_secrets(std::string_view text) {
  if (text.substr(0, 3) == "\xEF\xBB\xBF")
    text.remove_prefix(3);
  std::vector<std::string_view> secrets;
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    if (text.empty())
      break;
    auto line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    line = line.substr(0, line.find_last_not_of(" \t") + 1);
    // A comment must never become a trusted secret.
    const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
    if (line.front() == '#' || !std::all_of(line.begin(), line.end(), is_visible))
      return invalid_secret_error(
        "Each line must be one word of printable ASCII, and not a comment");
    if (line.size() < secret_length_min)
      return invalid_secret_error("A secret needs at least 32 random characters");
    secrets.push_back(line);
  }
  if (secrets.empty() || secrets.size() > secrets_max)
    return invalid_secret_error("The file must contain one secret, or two during a rotation");
  return secrets;
}

/// Derives the CA's Ed25519 key from the secret with HKDF-SHA256 (RFC 5869). All releases must
/// derive the same key.
key_ptr derive_ca_key(std::string_view secret) {
  std::string digest = "SHA256";
  std::string label = "quorate shared secret CA v1";
  // OpenSSL's manual requires a salt. These zeros are the default of RFC 5869, section 2.2.
  std::array<unsigned char, 32> salt{};
  const std::array parameters{
    OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), 0),
    OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, const_cast<char*>(secret.data()),
                                      secret.size()),
    OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, salt.data(), salt.size()),
    OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, label.data(), label.size()),
    OSSL_PARAM_construct_end()};
  const std::unique_ptr<EVP_KDF, openssl_deleter<EVP_KDF_free>> hkdf{
    EVP_KDF_fetch(nullptr, "HKDF", nullptr)};
  const std::unique_ptr<EVP_KDF_CTX, openssl_deleter<EVP_KDF_CTX_free>> context{
    EVP_KDF_CTX_new(hkdf.get())};
  std::array<unsigned char, 32> seed{};
  if (!context || EVP_KDF_derive(context.get(), seed.data(), seed.size(), parameters.data()) != 1)
    return nullptr;
  key_ptr key{EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, seed.data(), seed.size())};
  OPENSSL_cleanse(seed.data(), seed.size());
  return key;
}

} // namespace

result<pem_files> derive_pem_files_from_secret(std::string_view file_content,
                                               const identity& owner) {
  const error_queue_guard queue;
  const auto secrets = split_secrets(file_content);
  if (!secrets)
    return secrets.error();
  pem_files files;
  for (const auto secret : *secrets) {
    const auto key = derive_ca_key(secret);
    if (!key)
      return make_error(errc::tls_unusable,
                        "The key derivation failed: " + last_openssl_error() + '.');
    const auto authority = make_non_expiring_ca(*key);
    if (!authority)
      return authority.error();
    files.ca += authority->certificate;
    if (!files.certificate.empty())
      continue;
    auto leaf = issue_non_expiring_certificate(*authority, owner);
    if (!leaf)
      return leaf.error();
    files.certificate = std::move(leaf->certificate);
    files.key = std::move(leaf->key);
  }
  return files;
}

} // namespace quorate::tls
