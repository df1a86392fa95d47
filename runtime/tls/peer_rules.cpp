#include "runtime/tls/peer_rules.hpp"

#include "runtime/base/text/percent.hpp"
#include "runtime/tls/openssl.hpp"

#include <algorithm>

namespace quorate::tls {

namespace {

/// Returns the name in lower case, without the final dot of an absolute name.
std::string canonical_dns_name(std::string_view name) {
  if (!name.empty() && name.back() == '.')
    name.remove_suffix(1);
  std::string out{name};
  for (auto& c : out)
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return out;
}

enum class wildcard_scope { one_label, any_labels };

bool any_name_matches(const std::vector<std::string>& patterns, std::string_view host,
                      wildcard_scope scope) {
  const auto name = canonical_dns_name(host);
  return !name.empty() && std::any_of(patterns.begin(), patterns.end(), [&](const auto& each) {
    const auto pattern = canonical_dns_name(each);
    if (pattern == name)
      return true;
    if (pattern.rfind("*.", 0) != 0 || name.size() < pattern.size())
      return false;
    const auto dot = name.size() - (pattern.size() - 1);
    return name.compare(dot, name.npos, pattern, 1) == 0
           && (scope == wildcard_scope::any_labels || name.find('.') == dot);
  });
}

error peer_rule_error(const std::string& message) {
  return make_error(errc::untrusted_peer, message);
}

/// The messages reach the logs of both sides, so they name neither side "the peer".
result<void> check_allow_lists(const peer_rules& rules, const certificate_names& peer) {
  const auto subject = "The certificate with the common name '"
                       + base::percent_encoded(peer.common_name);
  const auto& names = rules.allowed_common_names;
  if (!names.empty() && std::find(names.begin(), names.end(), peer.common_name) == names.end())
    return peer_rule_error(subject + "' isn't allowed by --peer-cert-allowed-cn.");
  const auto& hosts = rules.allowed_host_names;
  const auto is_covered = [&](const std::string& host) { return covers_host(peer, host); };
  if (!hosts.empty() && std::none_of(hosts.begin(), hosts.end(), is_covered))
    return peer_rule_error(subject + "' names no host of --peer-cert-allowed-hostname.");
  return {};
}

} // namespace

std::string ip_address_bytes(std::string_view host) {
  const error_queue_guard queue;
  const bool is_ipv6 = host.find(':') != host.npos;
  const std::string text{is_ipv6 ? host.substr(0, host.find('%')) : host};
  // OpenSSL would read the name `1.2.3.4 x` as an address.
  if (text.find_first_not_of(is_ipv6 ? "0123456789abcdefABCDEF:." : "0123456789.") != text.npos)
    return {};
  const std::unique_ptr<ASN1_OCTET_STRING, openssl_deleter<ASN1_OCTET_STRING_free>> parsed{
    a2i_IPADDRESS(text.c_str())};
  return parsed ? ip_address_bytes(*parsed) : std::string{};
}

bool covers_host(const certificate_names& certificate, std::string_view host) {
  const auto address = ip_address_bytes(host);
  if (address.empty())
    return any_name_matches(certificate.dns_names, host, wildcard_scope::one_label);
  const auto& named = certificate.ip_addresses;
  return std::find(named.begin(), named.end(), address) != named.end();
}

result<void> check_dialed_peer(const peer_rules& rules, const certificate_names& peer,
                               const std::string& host) {
  if (covers_host(peer, host))
    return check_allow_lists(rules, peer);
  return peer_rule_error("The peer's certificate doesn't name " + host
                         + (peer.has_identity
                              ? ". The peer uses a certificate from 'quorate cert'; use one too."
                              : "; add it as a subject alternative name, or use another address."));
}

result<source_check> check_inbound_peer(const peer_rules& rules, const certificate_names& peer,
                                        const std::string& source) {
  if (auto allowed = check_allow_lists(rules, peer); !allowed)
    return allowed.error();
  // If every member dials with the certificate that it serves with, this one belongs to a client of
  // a shared CA.
  if (!peer.allows_server_use && !rules.has_client_certificate && rules.allowed_common_names.empty()
      && rules.allowed_host_names.empty())
    return peer_rule_error("A certificate without the usage serverAuth isn't accepted at the peer "
                           "port; use a member's, or allow it with --peer-cert-allowed-cn.");
  const bool names_no_host = peer.dns_names.empty() && peer.ip_addresses.empty();
  if (!rules.checks_source_address || names_no_host || covers_host(peer, source))
    return source_check::passed;
  if (peer.dns_names.empty())
    return unnamed_source_error(source);
  return source_check::needs_dns;
}

error unnamed_source_error(const std::string& source) {
  return peer_rule_error("The connection comes from " + source
                         + ", which its certificate doesn't name; add that address to the "
                           "certificate, or set --peer-skip-client-san-verification.");
}

bool dns_confirms_source(const std::vector<std::string>& dns_names, const std::string& source,
                         const dns_query& addresses_of, const dns_query& names_of) {
  const auto source_bytes = ip_address_bytes(source);
  if (source_bytes.empty())
    return false;
  for (const auto& name : dns_names) {
    // The resolver would cut a name at a NUL.
    if (name.empty() || name.find('*') != name.npos || name.find('\0') != name.npos)
      continue;
    for (const auto& address : addresses_of(name))
      if (ip_address_bytes(address) == source_bytes)
        return true;
  }
  const auto names = names_of(source);
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
    return any_name_matches(dns_names, name, wildcard_scope::any_labels);
  });
}

} // namespace quorate::tls
