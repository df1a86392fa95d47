// etcd's rules for the names in a peer's certificate (docs/internals/adr/0042). They apply after
// the certificate's chain has been verified.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/result.hpp"
#include "runtime/tls/identity.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::tls {

/// Which peers a process with an ordinary certificate accepts.
struct peer_rules {
  identity self; ///< The local identity, which an ordinary certificate doesn't state.
  std::vector<std::string> allowed_common_names{};
  std::vector<std::string> allowed_host_names{};
  bool checks_source_address = true;
  bool has_client_certificate = false; ///< This process dials with a separate certificate.
};

/// What the rules need to know of a verified certificate.
struct certificate_names {
  std::string common_name{};
  std::vector<std::string> dns_names{};
  std::vector<std::string> ip_addresses{}; ///< As `ip_address_bytes` returns them.
  bool allows_server_use = false;
  bool has_identity = false; ///< It has a `quorate:` URI, to which its owner is held.
};

/// Returns the 4 or 16 bytes of an IP address, or an empty string if `host` isn't one. An
/// IPv4-mapped address has 4 bytes.
std::string ip_address_bytes(std::string_view host);

/// Returns whether a subject alternative name covers the host name or IP address. A wildcard stands
/// for exactly the first label. The common name doesn't count.
bool covers_host(const certificate_names& certificate, std::string_view host);

/// Checks the peer that was dialed under the name `host`. Errors: `untrusted_peer`.
result<void> check_dialed_peer(const peer_rules& rules, const certificate_names& peer,
                               const std::string& host);

enum class source_check {
  passed,
  needs_dns ///< The peer is admitted only if `dns_confirms_source` holds.
};

/// Checks a peer that connects from the IP address `source`. Errors: `untrusted_peer`.
result<source_check> check_inbound_peer(const peer_rules& rules, const certificate_names& peer,
                                        const std::string& source);

/// The error for a peer whose certificate doesn't name its source address.
error unnamed_source_error(const std::string& source);

/// Returns a name's IP addresses, or an IP address's names; nothing if the lookup fails.
using dns_query = std::function<std::vector<std::string>(const std::string&)>;

/// Returns whether one of `dns_names` resolves to `source`, or covers the name of `source`.
bool dns_confirms_source(const std::vector<std::string>& dns_names, const std::string& source,
                         const dns_query& addresses_of, const dns_query& names_of);

} // namespace quorate::tls
