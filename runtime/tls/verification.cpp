#include "runtime/tls/verification.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/text/percent.hpp"
#include "runtime/base/text/utc.hpp"
#include "runtime/tls/certificate.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <set>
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
           ? subject + " expired at " + base::format_utc(info->not_after_s)
           : subject + " isn't valid before " + base::format_utc(info->not_before_s)
               + ": compare the clocks";
}

std::string rejection_reason(X509_STORE_CTX* chain) {
  auto out = validity_period_error(chain);
  return out.empty() ? X509_verify_cert_error_string(X509_STORE_CTX_get_error(chain)) : out;
}

/// Returns a context that verifies a local certificate at `now_s`, or null.
x509_store_ctx_ptr make_local_check(X509_STORE* authorities, X509* certificate,
                                    STACK_OF(X509) * intermediates, std::int64_t now_s) {
  x509_store_ctx_ptr check{X509_STORE_CTX_new()};
  if (!check || X509_STORE_CTX_init(check.get(), authorities, certificate, intermediates) != 1)
    return nullptr;
  auto* parameters = X509_STORE_CTX_get0_param(check.get());
  X509_VERIFY_PARAM_set_time(parameters, now_s);
  X509_VERIFY_PARAM_set_depth(parameters, limits::tls_intermediate_cas_max);
  X509_VERIFY_PARAM_set_auth_level(parameters, security_level);
  return check;
}

result<std::int64_t> earliest_expiry_s(X509_STORE_CTX* verified) {
  auto expires_s = std::numeric_limits<std::int64_t>::max();
  const auto* chain = X509_STORE_CTX_get0_chain(verified);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const auto until = not_after_s(*sk_X509_value(chain, i));
    if (!until)
      return make_error(errc::tls_unusable, "ca: " + until.error().message);
    expires_s = std::min(expires_s, *until);
  }
  return expires_s;
}

/// Verifies the local certificate for one purpose: client or server.
result<std::int64_t> verify_for_purpose(int purpose, X509_STORE* authorities, X509* certificate,
                                        STACK_OF(X509) * intermediates, std::int64_t now_s) {
  const auto check = make_local_check(authorities, certificate, intermediates, now_s);
  if (!check || X509_STORE_CTX_set_purpose(check.get(), purpose) != 1)
    return make_error(errc::tls_unusable,
                      "certificate: it can't be verified: " + last_openssl_error() + '.');
  if (X509_verify_cert(check.get()) != 1) {
    if (const auto time = validity_period_error(check.get()); !time.empty())
      return make_error(errc::tls_unusable, "certificate: " + time + '.');
    return make_error(errc::tls_unusable, "certificate: it isn't signed by the CA in ca ("
                                            + rejection_reason(check.get()) + ").");
  }
  return earliest_expiry_s(check.get());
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

const SSL* ssl_of(X509_STORE_CTX* chain) {
  return static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
}

peer_check& peer_check_of(X509_STORE_CTX* chain) {
  return *static_cast<peer_check*>(SSL_get_app_data(ssl_of(chain)));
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

/// Returns whether every certificate of the chain allows `usage`, by etcd's rule: it accepts
/// `anyExtendedKeyUsage`, and ignores the key usage.
bool chain_allows(X509_STORE_CTX* verified, std::uint32_t usage) {
  const auto* chain = X509_STORE_CTX_get0_chain(verified);
  for (int i = 0; i < sk_X509_num(chain); ++i)
    // A certificate without the extension has all bits set.
    if ((X509_get_extended_key_usage(sk_X509_value(chain, i)) & (usage | XKU_ANYEKU)) == 0)
      return false;
  return true;
}

const char* usage_name(std::uint32_t usage) {
  return usage == XKU_SSL_CLIENT ? "clientAuth" : "serverAuth";
}

/// Leaves the purpose to `chain_allows`. All other errors remain errors.
int skip_purpose_check(int is_valid, X509_STORE_CTX* chain) {
  if (is_valid != 0 || X509_STORE_CTX_get_error(chain) != X509_V_ERR_INVALID_PURPOSE)
    return is_valid;
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return 1;
}

bool verify_ordinary_chain(X509_STORE_CTX* chain, peer_check& verification) {
  X509_STORE_CTX_set_verify_cb(chain, skip_purpose_check);
  if (!verify_chain(chain, verification))
    return false;
  const std::uint32_t usage = SSL_is_server(ssl_of(chain)) != 0 ? XKU_SSL_CLIENT : XKU_SSL_SERVER;
  if (chain_allows(chain, usage))
    return true;
  verification.refusal = std::string{"The peer's certificate is rejected: it lacks the usage "}
                         + usage_name(usage) + '.';
  X509_STORE_CTX_set_error(chain, X509_V_ERR_INVALID_PURPOSE);
  return false;
}

certificate_names names_in(X509_STORE_CTX* verified) {
  const auto* leaf = X509_STORE_CTX_get0_cert(verified);
  certificate_names out;
  out.common_name = common_name_of(leaf);
  out.allows_server_use = chain_allows(verified, XKU_SSL_SERVER);
  out.has_identity = has_quorate_uri(*leaf);
  const general_names_ptr names{
    static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(leaf, NID_subject_alt_name, nullptr, nullptr))};
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const auto* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_IPADD)
      out.ip_addresses.push_back(ip_address_bytes(*name->d.iPAddress));
    if (name->type == GEN_DNS) {
      const auto* text = ASN1_STRING_get0_data(name->d.dNSName);
      out.dns_names.emplace_back(text, text + ASN1_STRING_length(name->d.dNSName));
    }
  }
  return out;
}

/// Records the identity in the peer's certificate, or rejects a certificate without a valid one.
int read_peer_identity(X509_STORE_CTX* chain, peer_check& verification) {
  auto info = parse_certificate(*X509_STORE_CTX_get0_cert(chain));
  if (!info)
    return reject_peer(chain, verification,
                       "The peer's certificate is rejected: " + info.error().message);
  if (!info->owner)
    return reject_peer(chain, verification,
                       "The peer presented a CA certificate, which names no owner.");
  verification.peer = std::move(info->owner);
  return 1;
}

} // namespace

int verify_external_client(X509_STORE_CTX* chain, void*) {
  auto& verification = peer_check_of(chain);
  if (!verify_ordinary_chain(chain, verification))
    return 0;
  auto name = common_name_of(X509_STORE_CTX_get0_cert(chain));
  if (name.size() > limits::name_bytes_max)
    return reject_peer(chain, verification, "The peer's common name is longer than 255 bytes.");
  verification.peer = identity{{}, wire::peer_role::client, std::move(name)};
  return 1;
}

int verify_ordinary_peer(X509_STORE_CTX* chain, void* revoked_serials) {
  const auto& revoked = *static_cast<const std::set<std::string>*>(revoked_serials);
  auto& verification = peer_check_of(chain);
  if (!verify_ordinary_chain(chain, verification))
    return 0;
  const auto* certificates = X509_STORE_CTX_get0_chain(chain);
  // The trusted CA comes last. Its serial number is from another issuer's sequence.
  for (int i = 0; i < std::max(1, sk_X509_num(certificates) - 1); ++i) {
    const auto serial = to_hex_string(X509_get0_serialNumber(sk_X509_value(certificates, i)));
    if (revoked.count(serial) == 0)
      continue;
    verification.refusal = "The peer's certificate is rejected: the serial number " + serial
                           + " is revoked.";
    X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REVOKED);
    return 0;
  }
  verification.names = names_in(chain);
  if (verification.names.has_identity)
    return read_peer_identity(chain, verification);
  verification.peer.emplace();
  return 1;
}

int verify_peer(X509_STORE_CTX* chain, void* local) {
  const auto& self = *static_cast<const identity*>(local);
  auto& verification = peer_check_of(chain);
  if (!verify_chain(chain, verification) || read_peer_identity(chain, verification) == 0)
    return 0;
  if (verification.peer->cluster_name == self.cluster_name)
    return 1;
  const auto stranger = *std::exchange(verification.peer, std::nullopt);
  return reject_peer(chain, verification,
                     "The peer is " + to_uri(stranger) + "; this process belongs to the cluster "
                       + base::percent_encoded(self.cluster_name) + '.');
}

result<std::int64_t> verify_local_ordinary_certificate(X509_STORE* authorities, X509* certificate,
                                                       STACK_OF(X509) * intermediates,
                                                       std::uint32_t usages, std::int64_t now_s) {
  const auto check = make_local_check(authorities, certificate, intermediates, now_s);
  if (!check)
    return make_error(errc::tls_unusable, "It can't be verified: " + last_openssl_error() + '.');
  if (X509_verify_cert(check.get()) != 1)
    return make_error(errc::tls_unusable, "It can't be verified with the trusted CAs: "
                                            + rejection_reason(check.get()) + '.');
  for (const std::uint32_t usage : {XKU_SSL_SERVER, XKU_SSL_CLIENT})
    if ((usages & usage) != 0 && !chain_allows(check.get(), usage))
      return make_error(errc::tls_unusable,
                        std::string{"It lacks the extended key usage "} + usage_name(usage)
                          + ", so peers would reject it; issue it again with that usage.");
  return earliest_expiry_s(check.get());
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
