#include "runtime/tls/certificate.hpp"

#include "runtime/tls/failures.hpp"
#include "runtime/tls/openssl.hpp"

#include <openssl/asn1.h>
#include <openssl/bn.h>

#include <algorithm>
#include <cctype>
#include <utility>

namespace quorate::tls {

namespace {

std::string format_x509_name(const X509_NAME* name) {
  const bio_ptr out{BIO_new(BIO_s_mem())};
  if (!out || X509_NAME_print_ex(out.get(), name, 0, XN_FLAG_RFC2253) < 0)
    return {};
  char* begin = nullptr;
  const auto size = BIO_get_mem_data(out.get(), &begin);
  return size > 0 ? std::string{begin, static_cast<std::size_t>(size)} : std::string{};
}

result<std::int64_t> to_unix_seconds(const ASN1_TIME* time) {
  const std::unique_ptr<ASN1_TIME, openssl_deleter<ASN1_TIME_free>> epoch{
    ASN1_TIME_set(nullptr, 0)};
  int days = 0;
  int rest = 0;
  if (!epoch || ASN1_TIME_diff(&days, &rest, epoch.get(), time) != 1)
    return malformed_error("A time in the certificate can't be read.");
  return std::int64_t{days} * 86'400 + rest;
}

/// Matches the scheme case-insensitively, so that a non-canonical URI is rejected by the parser
/// instead of being ignored.
bool is_quorate_uri(std::string_view uri) {
  constexpr std::string_view scheme = "quorate:";
  return uri.size() >= scheme.size()
         && std::equal(scheme.begin(), scheme.end(), uri.begin(), [](char ours, char theirs) {
              return ours == std::tolower(static_cast<unsigned char>(theirs));
            });
}

/// Returns the unparsed `quorate:` URIs in the subject alternative name.
result<std::vector<std::string>> quorate_uris(const X509& certificate) {
  int found = 0;
  const general_names_ptr names{static_cast<GENERAL_NAMES*>(
    X509_get_ext_d2i(&certificate, NID_subject_alt_name, &found, nullptr))};
  if (!names && found != -1)
    return malformed_error("The subject alternative name of the certificate can't be read.");
  std::vector<std::string> out;
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const auto* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI)
      continue;
    const auto* text = name->d.uniformResourceIdentifier;
    const std::string_view uri{reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                               static_cast<std::size_t>(ASN1_STRING_length(text))};
    if (is_quorate_uri(uri))
      out.emplace_back(uri);
  }
  return out;
}

/// Sets the owner and cluster name from the URIs.
result<void> parse_owner_from_uris(const std::vector<std::string>& uris, certificate_info& out) {
  if (uris.size() > 1)
    return malformed_error("The certificate names more than one owner.");
  if (out.is_ca) {
    if (uris.empty())
      return {};
    auto cluster = parse_cluster_uri(uris.front());
    if (!cluster)
      return malformed_error(
        "The certificate is a CA certificate, but also names a node, client or operator.");
    out.cluster_name = std::move(*cluster);
    return {};
  }
  if (uris.empty())
    return malformed_error("The certificate names no owner: its subject alternative name has no "
                           "quorate: URI.");
  auto owner = parse_identity(uris.front());
  if (!owner)
    return owner.error();
  out.cluster_name = owner->cluster_name;
  out.owner = std::move(*owner);
  return {};
}

/// An unreadable expiry time counts as expired, as it does in a handshake.
std::vector<certificate_in_use> list_pem_certificates(std::string_view pem, const char* kind) {
  constexpr std::size_t name_bytes_max = 200;
  std::vector<certificate_in_use> out;
  if (const auto all = read_ca_bundle(pem))
    for (const auto& each : *all) {
      const auto until = not_after_s(*each);
      out.push_back({{},
                     kind,
                     format_x509_name(X509_get_subject_name(each.get())).substr(0, name_bytes_max),
                     to_hex_string(X509_get0_serialNumber(each.get())).substr(0, name_bytes_max),
                     until ? *until : 0});
    }
  return out;
}

} // namespace

std::string to_hex_string(const ASN1_INTEGER* number) {
  const std::unique_ptr<BIGNUM, openssl_deleter<BN_free>> value{
    ASN1_INTEGER_to_BN(number, nullptr)};
  if (!value)
    return {};
  char* digits = BN_bn2hex(value.get());
  std::string out{digits != nullptr ? digits : ""};
  OPENSSL_free(digits);
  return out;
}

bool has_quorate_uri(const X509& certificate) {
  const auto uris = quorate_uris(certificate);
  return !uris || !uris->empty();
}

bool is_ordinary_certificate(std::string_view pem) {
  const error_queue_guard queue;
  const auto found = read_certificates(pem);
  return found && !has_quorate_uri(*found->front());
}

result<std::int64_t> not_after_s(const X509& certificate) {
  return to_unix_seconds(X509_get0_notAfter(&certificate));
}

std::vector<certificate_in_use> list_certificates(std::string_view chain_pem,
                                                  std::string_view ca_pem) {
  constexpr std::size_t listed_cas_max = 16;
  const error_queue_guard queue;
  auto out = list_pem_certificates(chain_pem, "chain");
  if (!out.empty())
    out.front().kind = "leaf";
  auto cas = list_pem_certificates(ca_pem, "ca");
  std::stable_sort(cas.begin(), cas.end(),
                   [](const auto& a, const auto& b) { return a.not_after_s < b.not_after_s; });
  cas.resize(std::min(cas.size(), listed_cas_max));
  out.insert(out.end(), cas.begin(), cas.end());
  return out;
}

result<certificate_info> parse_certificate(X509& certificate) {
  const error_queue_guard queue;
  certificate_info out;
  const auto flags = X509_get_extension_flags(&certificate);
  if ((flags & EXFLAG_INVALID) != 0)
    return malformed_error("An extension of the certificate can't be read.");
  out.is_ca = (flags & EXFLAG_CA) != 0;
  const auto from = to_unix_seconds(X509_get0_notBefore(&certificate));
  if (!from)
    return from.error();
  const auto until = not_after_s(certificate);
  if (!until)
    return until.error();
  out.not_before_s = *from;
  out.not_after_s = *until;
  out.subject = format_x509_name(X509_get_subject_name(&certificate));
  out.issuer = format_x509_name(X509_get_issuer_name(&certificate));
  out.serial = to_hex_string(X509_get0_serialNumber(&certificate));
  const auto uris = quorate_uris(certificate);
  if (!uris)
    return uris.error();
  const auto known = parse_owner_from_uris(*uris, out);
  if (!known)
    return known.error();
  return out;
}

result<certificate_info> parse_certificate(std::string_view pem) {
  const auto found = read_certificates(pem);
  if (!found)
    return found.error();
  return parse_certificate(*found->front());
}

result<bool> certificate_covers_host(std::string_view pem, const std::string& host) {
  const error_queue_guard queue;
  const auto found = read_certificates(pem);
  if (!found)
    return found.error();
  auto* first = found->front().get();
  return X509_check_ip_asc(first, host.c_str(), 0) == 1
         || X509_check_host(first, host.data(), host.size(), X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                            nullptr)
              == 1;
}

} // namespace quorate::tls
