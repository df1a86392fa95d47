#include "runtime/tls/credentials.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/text/percent.hpp"
#include "runtime/base/text/utc.hpp"
#include "runtime/tls/openssl.hpp"
#include "runtime/tls/verification.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace quorate::tls {

namespace {

const unsigned char* as_unsigned_bytes(const std::string& x) {
  return reinterpret_cast<const unsigned char*>(x.data());
}

/// Frees the stack, but not its certificates.
void free_x509_stack(STACK_OF(X509) * x) {
  sk_X509_free(x);
}

using x509_stack_ptr = std::unique_ptr<STACK_OF(X509), openssl_deleter<free_x509_stack>>;

/// Returns the certificates after the first, which stay owned by `chain`; null on failure.
x509_stack_ptr intermediates_of(const std::vector<certificate_ptr>& chain) {
  x509_stack_ptr out{sk_X509_new_null()};
  for (auto i = chain.begin() + 1; out && i != chain.end(); ++i)
    if (sk_X509_push(out.get(), i->get()) <= 0)
      return nullptr;
  return out;
}

error unusable_file_error(const char* file, const std::string& message) {
  return make_error(errc::tls_unusable, std::string{file} + ": " + message);
}

bool are_cert_and_key_swapped(const pem_files& x) {
  return contains_private_key(x.certificate) && !contains_certificate(x.certificate)
         && contains_certificate(x.key) && !contains_private_key(x.key);
}

int select_alpn_protocol(SSL*, const unsigned char** out, unsigned char* out_size,
                         const unsigned char* offered, unsigned offered_size, void* own) {
  const auto& ours = *static_cast<const std::string*>(own);
  unsigned char* chosen = nullptr;
  if (SSL_select_next_proto(&chosen, out_size, as_unsigned_bytes(ours),
                            static_cast<unsigned>(ours.size()), offered, offered_size)
      != OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  *out = chosen;
  return SSL_TLSEXT_ERR_OK;
}

/// Adds the CAs to the trust store, after checking that they are CAs for this cluster.
result<void> add_trusted_cas(X509_STORE* store, const std::vector<certificate_ptr>& authorities,
                             const std::string& cluster_name) {
  for (const auto& ca : authorities) {
    const auto info = parse_certificate(*ca);
    if (!info)
      return unusable_file_error("ca", info.error().message);
    if (!info->is_ca)
      return unusable_file_error("ca", "It contains a certificate that isn't a CA certificate ("
                                         + info->subject + ").");
    if (!info->cluster_name.empty() && info->cluster_name != cluster_name)
      return unusable_file_error(
        "ca", "It is the CA of the cluster " + base::percent_encoded(info->cluster_name)
                + "; the certificate is for " + base::percent_encoded(cluster_name) + '.');
    if (X509_STORE_add_cert(store, ca.get()) != 1)
      return unusable_file_error("ca", last_openssl_error() + '.');
  }
  return {};
}

result<void> check_validity_period(const certificate_info& leaf, std::int64_t now_s) {
  if (now_s >= leaf.not_after_s)
    return unusable_file_error("certificate",
                               "It expired at " + base::format_utc(leaf.not_after_s)
                                 + "; create a new certificate with 'quorate cert'.");
  if (now_s < leaf.not_before_s)
    return unusable_file_error("certificate", "It isn't valid before "
                                                + base::format_utc(leaf.not_before_s)
                                                + "; check the system clock.");
  return {};
}

result<void> trust_external_authorities(SSL_CTX* context, const std::string& pem) {
  const auto authorities = read_ca_bundle(pem);
  if (!authorities)
    return unusable_file_error("ca", authorities.error().message);
  auto* store = SSL_CTX_get_cert_store(context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const auto& authority : *authorities)
    if (X509_STORE_add_cert(store, authority.get()) != 1
        || SSL_CTX_add_client_CA(context, authority.get()) != 1)
      return unusable_file_error("ca", last_openssl_error() + '.');
  return {};
}

/// Keeps a higher minimum version that OpenSSL's configuration file has set.
bool raise_min_version(SSL_CTX* context, int version) {
  return SSL_CTX_get_min_proto_version(context) >= version
         || SSL_CTX_set_min_proto_version(context, version) == 1;
}

/// Narrows the context's TLS 1.2 suites to `names`. Disables TLS 1.2 if all names are of TLS 1.3.
result<void> restrict_cipher_suites(SSL_CTX* context, const std::vector<std::string>& names) {
  if (names.empty())
    return {};
  std::map<std::string, const SSL_CIPHER*> offered;
  const auto* suites = SSL_CTX_get_ciphers(context);
  for (int i = 0; i < sk_SSL_CIPHER_num(suites); ++i) {
    const auto* suite = sk_SSL_CIPHER_value(suites, i);
    offered.emplace(SSL_CIPHER_standard_name(suite), suite);
  }
  std::string list;
  for (const auto& name : names) {
    const auto found = offered.find(name);
    if (found == offered.end())
      return make_error(
        errc::invalid_argument,
        "The cipher suite '" + name
          + "' isn't available; give IANA names of suites with ECDHE and AES-GCM or ChaCha20.");
    if (SSL_CIPHER_get_kx_nid(found->second) != NID_kx_any)
      list.append(SSL_CIPHER_get_name(found->second)).append(":");
  }
  if (list.empty() ? !raise_min_version(context, TLS1_3_VERSION)
                   : SSL_CTX_set_cipher_list(context, list.c_str()) != 1)
    return make_error(errc::tls_unusable,
                      "The cipher suites can't be set: " + last_openssl_error() + '.');
  return {};
}

} // namespace

credentials::credentials(const protocol_options& supported) : protocol_options_(supported) {
  for (const auto& name : supported.alpn_names)
    alpn_list_ += static_cast<char>(name.size()) + name;
}

credentials::~credentials() {
  SSL_CTX_free(context_);
}

bool credentials::accepts_protocol(std::string_view protocol) const {
  if (protocol.empty())
    return protocol_options_.alpn_optional;
  return std::find(protocol_options_.alpn_names.begin(), protocol_options_.alpn_names.end(),
                   protocol)
         != protocol_options_.alpn_names.end();
}

result<void> credentials::create_ssl_context() {
  context_ = SSL_CTX_new(TLS_method());
  const int version_min = protocol_options_.uses_external_ca ? TLS1_2_VERSION : TLS1_3_VERSION;
  if (context_ == nullptr || !raise_min_version(context_, version_min)
      || SSL_CTX_set_max_proto_version(context_, TLS1_3_VERSION) != 1
      || SSL_CTX_set_num_tickets(context_, 0) != 1
      || SSL_CTX_set_alpn_protos(context_, as_unsigned_bytes(alpn_list_),
                                 static_cast<unsigned>(alpn_list_.size()))
           != 0)
    return make_error(errc::tls_unusable, "TLS 1.3 isn't available: " + last_openssl_error() + '.');
  SSL_CTX_set_security_level(context_, security_level);
  SSL_CTX_set_options(context_, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_session_cache_mode(context_, SSL_SESS_CACHE_OFF);
  // Idle connections release their buffers. The chain is sent as configured, without the CA, which
  // the peer already has.
  SSL_CTX_set_mode(context_, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_max_cert_list(context_, static_cast<long>(limits::tls_chain_bytes_max));
  SSL_CTX_set_verify_depth(context_, limits::tls_intermediate_cas_max);
  SSL_CTX_set_verify(
    context_,
    SSL_VERIFY_PEER
      | (protocol_options_.allow_anonymous_clients ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
    nullptr);
  SSL_CTX_set_cert_verify_callback(context_, verify_peer, &local_identity_);
  SSL_CTX_set_alpn_select_cb(context_, select_alpn_protocol, &alpn_list_);
  return {};
}

result<std::shared_ptr<const credentials>> credentials::make(const pem_files& from,
                                                             std::int64_t now_s,
                                                             const protocol_options& supported) {
  const error_queue_guard queue;
  if (are_cert_and_key_swapped(from))
    return unusable_file_error("certificate", "The certificate and key files are swapped.");
  if (supported.uses_external_ca)
    return make_with_external_ca(from, now_s, supported);
  if (supported.ordinary_peers)
    return make_for_ordinary_peers(from, now_s, supported);
  const auto authorities = read_ca_bundle(from.ca);
  if (!authorities)
    return unusable_file_error("ca", authorities.error().message);
  const auto certificates = read_certificates(from.certificate);
  if (!certificates)
    return unusable_file_error("certificate", certificates.error().message);
  const auto key = read_key(from.key);
  if (!key)
    return unusable_file_error("key", key.error().message);
  auto* leaf = certificates->front().get();
  const auto info = parse_certificate(*leaf);
  if (!info)
    return unusable_file_error("certificate", info.error().message);
  if (!info->owner)
    return unusable_file_error(
      "certificate",
      "It is a CA certificate; connections need a certificate that the CA has signed.");
  if (X509_check_private_key(leaf, key->get()) != 1)
    return unusable_file_error("key", "The key doesn't match the certificate.");
  const auto valid = check_validity_period(*info, now_s);
  if (!valid)
    return valid.error();

  std::shared_ptr<credentials> out{new credentials{supported}};
  out->certificates_ = list_certificates(from.certificate, from.ca);
  out->local_identity_ = *info->owner;
  const auto configured = out->create_ssl_context();
  if (!configured)
    return configured.error();
  auto* store = SSL_CTX_get_cert_store(out->context_);
  // Trust every certificate in `ca`, even an intermediate CA.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  const auto trusted = add_trusted_cas(store, *authorities, info->cluster_name);
  if (!trusted)
    return trusted.error();
  const auto intermediates = intermediates_of(*certificates);
  if (!intermediates)
    return unusable_file_error("certificate", last_openssl_error() + '.');
  const auto expires_s = verify_local_certificate(store, leaf, intermediates.get(), now_s);
  if (!expires_s)
    return expires_s.error();
  out->expires_at_s_ = *expires_s;
  if (SSL_CTX_use_cert_and_key(out->context_, leaf, key->get(), intermediates.get(), 1) != 1)
    return unusable_file_error("certificate", last_openssl_error() + '.');
  return std::shared_ptr<const credentials>{std::move(out)};
}

result<std::shared_ptr<const credentials>> credentials::make_with_external_ca(
  const pem_files& from, std::int64_t now_s, const protocol_options& supported) {
  const auto chain = read_certificates(from.certificate);
  if (!chain)
    return unusable_file_error("certificate", chain.error().message);
  const auto key = read_key(from.key);
  if (!key)
    return unusable_file_error("key", key.error().message);
  auto* leaf = chain->front().get();
  if (X509_check_private_key(leaf, key->get()) != 1)
    return unusable_file_error("key", "The key doesn't match the certificate.");
  const auto expires_s = not_after_s(*leaf);
  if (!expires_s)
    return unusable_file_error("certificate", expires_s.error().message);
  if (now_s >= *expires_s)
    return unusable_file_error("certificate",
                               "It expired at " + base::format_utc(*expires_s) + '.');

  std::shared_ptr<credentials> out{new credentials{supported}};
  out->certificates_ = list_certificates(from.certificate, from.ca);
  out->expires_at_s_ = *expires_s;
  if (auto configured = out->create_ssl_context(); !configured)
    return configured.error();
  auto* context = out->context_;
  // HTTP/2 requires forward secrecy and AEAD (RFC 9113, section 9.2.2).
  if (SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1)
    return make_error(errc::tls_unusable, "TLS 1.2 isn't available: " + last_openssl_error() + '.');
  if (auto restricted = restrict_cipher_suites(context, supported.cipher_suites); !restricted)
    return restricted.error();
  SSL_CTX_set_cert_verify_callback(context, verify_external_client, nullptr);
  if (from.ca.empty() && supported.allow_anonymous_clients)
    SSL_CTX_set_verify(context, SSL_VERIFY_NONE, nullptr);
  else if (auto trusted = trust_external_authorities(context, from.ca); !trusted)
    return trusted.error();
  if (SSL_CTX_use_certificate(context, leaf) != 1
      || SSL_CTX_use_PrivateKey(context, key->get()) != 1)
    return unusable_file_error("certificate", last_openssl_error() + '.');
  for (auto i = chain->begin() + 1; i != chain->end(); ++i)
    if (SSL_CTX_add1_chain_cert(context, i->get()) != 1)
      return unusable_file_error("certificate", last_openssl_error() + '.');
  return std::shared_ptr<const credentials>{std::move(out)};
}

result<std::shared_ptr<const credentials>> credentials::make_for_ordinary_peers(
  const pem_files& from, std::int64_t now_s, const protocol_options& supported) {
  const auto& rules = *supported.ordinary_peers;
  const std::uint32_t usages = (rules.self.role == wire::peer_role::node ? unsigned{XKU_SSL_SERVER}
                                                                         : 0U)
                               | (rules.has_client_certificate ? 0U : unsigned{XKU_SSL_CLIENT});
  std::shared_ptr<credentials> out{new credentials{supported}};
  if (auto loaded = out->load_ordinary_files(from, false, usages, now_s); !loaded)
    return loaded.error();
  out->certificates_ = list_certificates(from.certificate, from.ca);
  if (rules.has_client_certificate) {
    for (auto& each : list_certificates(from.client_certificate, {}))
      out->certificates_.push_back(std::move(each));
    std::shared_ptr<credentials> dialing{new credentials{supported}};
    if (auto loaded = dialing->load_ordinary_files(from, true, XKU_SSL_CLIENT, now_s); !loaded)
      return loaded.error();
    out->expires_at_s_ = std::min(out->expires_at_s_, dialing->expires_at_s_);
    out->for_dialing_ = std::move(dialing);
  }
  return std::shared_ptr<const credentials>{std::move(out)};
}

result<void> credentials::load_ordinary_files(const pem_files& from, bool uses_client_files,
                                              std::uint32_t usages, std::int64_t now_s) {
  const auto* certificate_file = uses_client_files ? "client_certificate" : "certificate";
  const auto* key_file = uses_client_files ? "client_key" : "key";
  const auto chain = read_certificates(uses_client_files ? from.client_certificate
                                                         : from.certificate);
  if (!chain)
    return unusable_file_error(certificate_file, chain.error().message);
  const auto key = read_key(uses_client_files ? from.client_key : from.key);
  if (!key)
    return unusable_file_error(key_file, key.error().message);
  auto* leaf = chain->front().get();
  if (X509_check_private_key(leaf, key->get()) != 1)
    return unusable_file_error(key_file, "The key doesn't match the certificate.");
  auto revoked = from.crl ? read_revoked_serials(*from.crl) : std::set<std::string>{};
  if (!revoked)
    return unusable_file_error("crl", revoked.error().message);
  revoked_serials_ = std::move(*revoked);
  local_identity_ = protocol_options_.ordinary_peers->self;
  if (auto configured = create_ssl_context(); !configured)
    return configured;
  SSL_CTX_set_cert_verify_callback(context_, verify_ordinary_peer, &revoked_serials_);
  if (auto trusted = trust_external_authorities(context_, from.ca); !trusted)
    return trusted;
  // Peers have only one certificate to offer, and the names of a large bundle would not fit into
  // the handshake's limit.
  SSL_CTX_set_client_CA_list(context_, nullptr);
  const auto intermediates = intermediates_of(*chain);
  const auto expires_s = verify_local_ordinary_certificate(SSL_CTX_get_cert_store(context_), leaf,
                                                           intermediates.get(), usages, now_s);
  if (!expires_s)
    return unusable_file_error(certificate_file, expires_s.error().message);
  expires_at_s_ = *expires_s;
  if (!intermediates
      || SSL_CTX_use_cert_and_key(context_, leaf, key->get(), intermediates.get(), 1) != 1)
    return unusable_file_error(certificate_file, last_openssl_error() + '.');
  return {};
}

} // namespace quorate::tls
