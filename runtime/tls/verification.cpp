#include "runtime/tls/verification.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/tls/certificate.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace quorate::tls {

namespace {

/// Rejects the peer's identity with a bad_certificate alert.
int reject_peer(X509_STORE_CTX* chain, peer_check& verification, std::string message) {
  verification.refusal = std::move(message);
  X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REJECTED);
  return 0;
}

/// Returns a message if a certificate in the chain is expired or not yet valid, and otherwise an
/// empty string.
std::string validity_period_error(X509_STORE_CTX* chain) {
  const auto code = X509_STORE_CTX_get_error(chain);
  auto* certificate = X509_STORE_CTX_get_current_cert(chain);
  if (certificate == nullptr
      || (code != X509_V_ERR_CERT_HAS_EXPIRED && code != X509_V_ERR_CERT_NOT_YET_VALID))
    return {};
  const auto info = parse_certificate(*certificate);
  if (!info)
    return {};
  const auto subject = X509_STORE_CTX_get_error_depth(chain) == 0
                         ? std::string{"it"}
                         : "the CA " + info->subject + " in its chain";
  return code == X509_V_ERR_CERT_HAS_EXPIRED
           ? subject + " expired at " + format_utc(info->not_after_s)
           : subject + " isn't valid before " + format_utc(info->not_before_s)
               + ": compare the clocks";
}

std::string rejection_reason(X509_STORE_CTX* chain) {
  auto out = validity_period_error(chain);
  return out.empty() ? X509_verify_cert_error_string(X509_STORE_CTX_get_error(chain)) : out;
}

/// Verifies the local certificate for one purpose: client or server.
result<std::int64_t> verify_for_purpose(int purpose, X509_STORE* authorities, X509* certificate,
                                        STACK_OF(X509) * intermediates, std::int64_t now_s) {
  const x509_store_ctx_ptr check{X509_STORE_CTX_new()};
  if (!check || X509_STORE_CTX_init(check.get(), authorities, certificate, intermediates) != 1
      || X509_STORE_CTX_set_purpose(check.get(), purpose) != 1)
    return make_error(errc::tls_unusable,
                      "certificate: it can't be verified: " + last_openssl_error() + '.');
  auto* parameters = X509_STORE_CTX_get0_param(check.get());
  X509_VERIFY_PARAM_set_time(parameters, now_s);
  X509_VERIFY_PARAM_set_depth(parameters, limits::tls_intermediate_cas_max);
  X509_VERIFY_PARAM_set_auth_level(parameters, security_level);
  if (X509_verify_cert(check.get()) != 1) {
    if (const auto time = validity_period_error(check.get()); !time.empty())
      return make_error(errc::tls_unusable, "certificate: " + time + '.');
    return make_error(errc::tls_unusable, "certificate: it isn't signed by the CA in ca ("
                                            + rejection_reason(check.get()) + ").");
  }
  auto expires_s = std::numeric_limits<std::int64_t>::max();
  const auto* chain = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const auto until = not_after_s(*sk_X509_value(chain, i));
    if (!until)
      return make_error(errc::tls_unusable, "ca: " + until.error().message);
    expires_s = std::min(expires_s, *until);
  }
  return expires_s;
}

/// Returns the subject's last common name, as etcd does; empty if there is none.
std::string common_name_of(const X509* certificate) {
  const auto* subject = X509_get_subject_name(certificate);
  for (int i = X509_NAME_entry_count(subject) - 1; i >= 0; --i) {
    const auto* entry = X509_NAME_get_entry(subject, i);
    if (OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)) != NID_commonName)
      continue;
    unsigned char* text = nullptr;
    const auto size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    std::string name(text, text + std::max(size, 0));
    OPENSSL_free(text);
    return name;
  }
  return {};
}

peer_check& peer_check_of(X509_STORE_CTX* chain) {
  const auto* ssl = static_cast<SSL*>(
    X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  return *static_cast<peer_check*>(SSL_get_app_data(ssl));
}

bool peer_uses_unknown_secret(X509_STORE_CTX* chain) {
  std::array<char, 64> issuer{};
  X509_NAME_oneline(X509_get_issuer_name(X509_STORE_CTX_get0_cert(chain)), issuer.data(),
                    static_cast<int>(issuer.size()));
  return X509_STORE_CTX_get_error(chain) == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY
         && std::string_view{issuer.data()}.rfind("/O=shared-secret/", 0) == 0;
}

bool verify_chain(X509_STORE_CTX* chain, peer_check& verification) {
  if (X509_verify_cert(chain) != 1) {
    if (X509_STORE_CTX_get_error(chain) == X509_V_OK)
      X509_STORE_CTX_set_error(chain, X509_V_ERR_UNSPECIFIED);
    verification.refusal = "The peer's certificate is rejected: " + rejection_reason(chain) + '.';
    if (peer_uses_unknown_secret(chain))
      verification.refusal += " The peer uses a shared secret that this process doesn't have.";
    // certificate_expired also covers "not yet valid" (RFC 8446, section 6.2), but OpenSSL would
    // send bad_certificate.
    if (X509_STORE_CTX_get_error(chain) == X509_V_ERR_CERT_NOT_YET_VALID)
      X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_HAS_EXPIRED);
    return false;
  }
  return true;
}

/// Replaces OpenSSL's check of a client certificate's purpose by etcd's, which accepts
/// `anyExtendedKeyUsage`, and ignores the key usage. All other errors remain errors.
int accept_etcd_client_purposes(int is_valid, X509_STORE_CTX* chain) {
  if (is_valid != 0 || X509_STORE_CTX_get_error(chain) != X509_V_ERR_INVALID_PURPOSE)
    return is_valid;
  // A certificate without the extension has all bits set.
  const auto usages = X509_get_extended_key_usage(X509_STORE_CTX_get_current_cert(chain));
  if ((usages & (XKU_SSL_CLIENT | XKU_ANYEKU)) == 0)
    return 0;
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return 1;
}

} // namespace

int verify_external_client(X509_STORE_CTX* chain, void*) {
  auto& verification = peer_check_of(chain);
  X509_STORE_CTX_set_verify_cb(chain, accept_etcd_client_purposes);
  if (!verify_chain(chain, verification))
    return 0;
  auto name = common_name_of(X509_STORE_CTX_get0_cert(chain));
  if (name.size() > limits::name_bytes_max)
    return reject_peer(chain, verification, "The peer's common name is longer than 255 bytes.");
  verification.peer = identity{{}, wire::peer_role::client, std::move(name)};
  return 1;
}

int verify_peer(X509_STORE_CTX* chain, void* local) {
  const auto& self = *static_cast<const identity*>(local);
  auto& verification = peer_check_of(chain);
  if (!verify_chain(chain, verification))
    return 0;
  auto info = parse_certificate(*X509_STORE_CTX_get0_cert(chain));
  if (!info)
    return reject_peer(chain, verification,
                       "The peer's certificate is rejected: " + info.error().message);
  if (!info->owner)
    return reject_peer(chain, verification,
                       "The peer presented a CA certificate, which names no owner.");
  if (info->owner->cluster_name != self.cluster_name)
    return reject_peer(chain, verification,
                       "The peer is " + to_uri(*info->owner)
                         + "; this process belongs to the cluster "
                         + percent_encoded(self.cluster_name) + '.');
  verification.peer = std::move(info->owner);
  return 1;
}

result<std::int64_t> verify_local_certificate(X509_STORE* authorities, X509* certificate,
                                              STACK_OF(X509) * intermediates, std::int64_t now_s) {
  auto as_client = verify_for_purpose(X509_PURPOSE_SSL_CLIENT, authorities, certificate,
                                      intermediates, now_s);
  if (!as_client)
    return as_client;
  return verify_for_purpose(X509_PURPOSE_SSL_SERVER, authorities, certificate, intermediates,
                            now_s);
}

} // namespace quorate::tls
