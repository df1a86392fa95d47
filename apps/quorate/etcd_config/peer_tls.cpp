// Translates etcd's peer TLS settings into quorate's options (docs/internals/adr/0042).
#include "apps/quorate/etcd_config/flags.hpp"
#include "apps/quorate/etcd_config/translation.hpp"

#include <utility>

namespace quorate::app::etcd_config {

namespace {

/// Returns the names of the peer TLS flags that are switched on or have a value.
std::vector<std::string> peer_tls_flags_in(const settings& given) {
  std::vector<std::string> names;
  for (const auto& [name, entry] : given.values) {
    const auto& known = all_flags().at(name);
    if (known.handling == flag_handling::peer_tls && entry.value != known.tolerated_value)
      names.push_back(name);
  }
  return names;
}

/// etcd would serve plaintext despite these flags, although they ask for protection.
result<void> refuse_tls_flags_without_https(const settings& given, serve_options& options) {
  for (const auto& name : peer_tls_flags_in(given)) {
    if (name != "peer-skip-client-san-verification")
      return given.invalid_setting_error(
        name, "no peer URL uses https, so the peer port would have no TLS. Change the peer URLs to "
              "https, or remove the setting.");
    options.warnings.push_back({given.values.at(name).origin, "Ignored: no peer URL uses https."});
  }
  return {};
}

result<void> check_peers_are_authenticated(const settings& given) {
  if (given.peer_tls_error.code != errc::none)
    return given.peer_tls_error;
  // As in etcd, certificate files take precedence over generated certificates.
  if (given.get("peer-auto-tls") == "true" && given.get("peer-cert-file").empty())
    return given.invalid_setting_error(
      "peer-auto-tls",
      "this setting isn't supported, because it lets everyone connect as a member. "
      "Give all members the same file from 'openssl rand -hex 32', and set "
      "QUORATE_TLS_SECRET to its path.");
  for (const auto* name : {"peer-cert-file", "peer-key-file"})
    if (given.get(name).empty())
      return given.invalid_setting_error(name, "an https peer URL requires it.");
  if (given.get("peer-trusted-ca-file").empty())
    return given.invalid_setting_error(
      "peer-trusted-ca-file", "an https peer URL requires it, because members must verify each "
                              "other. Give the CA that has signed their certificates.");
  if (given.get("tls-max-version", "TLS1.3") != "TLS1.3")
    return given.invalid_setting_error("tls-max-version",
                                       "the peer port needs TLS 1.3; remove the setting.");
  return {};
}

} // namespace

result<void> translate_peer_tls(const settings& given, bool has_own_tls, serve_options& options) {
  if (has_own_tls) {
    for (const auto& name : peer_tls_flags_in(given))
      options.warnings.push_back(
        {given.values.at(name).origin,
         "Ignored: " + std::string{all_flags().at(name).explanation} + '.'});
    return {};
  }
  const auto https = peers_use_https(given);
  if (!https)
    return https.error();
  if (!*https)
    return refuse_tls_flags_without_https(given, options);
  if (auto valid = check_peers_are_authenticated(given); !valid)
    return valid;
  options.node.insecure = false;
  // etcd requires peer certificates whenever it has a CA, even without --peer-client-cert-auth.
  auto& peer = options.node.peer_tls;
  peer.ca_file = given.get("peer-trusted-ca-file");
  peer.certificate_file = given.get("peer-cert-file");
  peer.key_file = given.get("peer-key-file");
  peer.allow_readable_key = true;
  peer.client_certificate_file = given.get("peer-client-cert-file");
  peer.client_key_file = given.get("peer-client-key-file");
  peer.crl_file = given.get("peer-crl-file");
  peer.skip_source_address_check = given.get("peer-skip-client-san-verification") == "true";
  for (const auto& [name, list] :
       {std::pair{"peer-cert-allowed-cn", &peer.allowed_common_names},
        std::pair{"peer-cert-allowed-hostname", &peer.allowed_host_names}}) {
    *list = split_comma_list(given.get(name));
    if (list->empty() && given.values.count(name) != 0)
      return given.invalid_setting_error(name, "the list has no name; add one, or remove it.");
  }
  return {};
}

} // namespace quorate::app::etcd_config
