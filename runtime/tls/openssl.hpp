// RAII wrappers and error strings for OpenSSL. Internal to this module.
#pragma once

#include "quorate/result.hpp"
#include "runtime/tls/certificate.hpp"

#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::tls {

template <auto Free>
struct openssl_deleter {
  template <class T>
  void operator()(T* x) const noexcept {
    Free(x);
  }
};

using bio_ptr = std::unique_ptr<BIO, openssl_deleter<BIO_free>>;
using key_ptr = std::unique_ptr<EVP_PKEY, openssl_deleter<EVP_PKEY_free>>;
using certificate_ptr = std::unique_ptr<X509, openssl_deleter<X509_free>>;
using context_ptr = std::unique_ptr<SSL_CTX, openssl_deleter<SSL_CTX_free>>;
using ssl_ptr = std::unique_ptr<SSL, openssl_deleter<SSL_free>>;
using x509_store_ctx_ptr = std::unique_ptr<X509_STORE_CTX, openssl_deleter<X509_STORE_CTX_free>>;
using general_names_ptr = std::unique_ptr<GENERAL_NAMES, openssl_deleter<GENERAL_NAMES_free>>;

/// Clears OpenSSL's thread-local error queue on construction and destruction, so that a leftover
/// error isn't attributed to a later call.
class error_queue_guard {
public:
  error_queue_guard();
  error_queue_guard(const error_queue_guard&) = delete;
  error_queue_guard& operator=(const error_queue_guard&) = delete;
  ~error_queue_guard();
};

/// Returns the description of OpenSSL's most recent error.
std::string last_openssl_error();

/// Returns all certificates in `pem`; there must be at least one. Errors: `malformed`.
result<std::vector<certificate_ptr>> read_certificates(std::string_view pem);

/// Like `read_certificates`, for a bundle of trusted CAs, which is limited only in bytes.
result<std::vector<certificate_ptr>> read_ca_bundle(std::string_view pem);

/// Parses the private key in `pem`. Errors: `malformed` if the key is invalid or encrypted; there
/// is no way to prompt for a password.
result<key_ptr> read_key(std::string_view pem);

/// Returns the serial numbers, as `to_hex_string` does, of the revocation lists in a PEM or DER
/// file. Errors: `malformed`.
result<std::set<std::string>> read_revoked_serials(std::string_view content);

std::string to_hex_string(const ASN1_INTEGER* number);

/// Overload for the content of a subject alternative name.
std::string ip_address_bytes(const ASN1_OCTET_STRING& address);

/// Returns whether the subject alternative name has a `quorate:` URI, or can't be read.
bool has_quorate_uri(const X509& certificate);

/// Overload for an already decoded certificate.
result<certificate_info> parse_certificate(X509& certificate);

/// Returns the certificate's expiry time. Errors: `malformed`.
result<std::int64_t> not_after_s(const X509& certificate);

/// OpenSSL's level 2: 112 bits of security, so RSA keys of at least 2,048 bits, and no SHA-1.
inline constexpr int security_level = 2;

} // namespace quorate::tls
