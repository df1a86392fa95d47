// Translates etcd's URL settings into quorate's options.
#include "apps/quorate/etcd_config/translation.hpp"

#include <quorate/endpoint.hpp>
#include <quorate/internal/addresses.hpp>
#include <quorate/internal/recover.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace quorate::app::etcd_config {

namespace {

struct url {
  bool https = false;
  endpoint address;

  std::string scheme() const {
    return https ? "https" : "http";
  }
  /// Returns the address to bind. As in etcd, 0.0.0.0 means all IPv4 and IPv6 addresses.
  std::string listen_address() const {
    return to_string(is_every_address(address) ? endpoint{"", address.port} : address);
  }
  std::string listen_url() const {
    return scheme() + "://" + listen_address();
  }
  /// Returns the address to advertise. Single-container setups often give 0.0.0.0, which is mapped
  /// to localhost.
  std::string advertised_address() const {
    return to_string(is_every_address(address) ? endpoint{"localhost", address.port} : address);
  }
};

bool is_https(const url& candidate) {
  return candidate.https;
}

result<url> parse_url(const settings& given, const std::string& name, const std::string& text) {
  const auto scheme = lower_case(text.substr(0, text.find("://") + 3));
  const bool https = scheme == "https://";
  if (!https && scheme != "http://")
    return given.invalid_setting_error(name, "'" + text + "' must start with http:// or https://.");
  auto address = parse_endpoint(without_url_scheme(scheme + text.substr(scheme.size())));
  if (!address)
    return given.invalid_setting_error(name, address.error().message);
  return url{https, std::move(*address)};
}

/// Parses a list of URLs, and sorts loopback addresses last. The result is empty only if both the
/// setting and `fallback` are empty.
result<std::vector<url>> parse_urls(const settings& given, const std::string& name,
                                    const std::string& fallback = {}) {
  constexpr std::size_t urls_max = 16;
  const auto list = given.get(name, fallback);
  std::vector<url> urls;
  for (const auto& text : split_comma_list(list)) {
    auto parsed = parse_url(given, name, text);
    if (!parsed)
      return parsed.error();
    urls.push_back(std::move(*parsed));
  }
  if (urls.size() > urls_max || (urls.empty() && !list.empty()))
    return given.invalid_setting_error(name, "1 to 16 URLs are expected.");
  std::stable_partition(urls.begin(), urls.end(),
                        [](const url& each) { return !is_loopback(each.address); });
  return urls;
}

/// Returns the preferred URL of a setting for which quorate supports only one URL.
result<url> choose_url(const settings& given, const std::string& name, const std::string& fallback,
                       serve_options& options) {
  const auto urls = parse_urls(given, name, fallback);
  if (!urls)
    return urls.error();
  if (urls->size() > 1)
    options.warnings.push_back(
      {given.values.at(name).origin, "Only " + to_string(urls->front().address) + " is used."});
  return urls->front();
}

/// Returns the members sorted by name: etcd allows a different order on each member, but quorate's
/// bootstrap doesn't.
result<std::map<std::string, url>> parse_initial_cluster(const settings& given) {
  const std::string name = "initial-cluster";
  std::map<std::string, url> members;
  for (const auto& entry : split_comma_list(given.get(name))) {
    const auto sign = entry.find('=');
    if (sign == 0 || sign == std::string::npos)
      return given.invalid_setting_error(name, "'" + entry + "' must have the form name=URL.");
    const auto peer = parse_url(given, name, entry.substr(sign + 1));
    if (!peer)
      return peer.error();
    members.emplace(entry.substr(0, sign), *peer);
  }
  return members;
}

result<void> translate_initial_cluster(const settings& given,
                                       const std::map<std::string, url>& members,
                                       node_options& node) {
  const auto state = given.get("initial-cluster-state", "new");
  const auto own = members.find(node.name);
  if (state == "new" && members.size() == 1 && own != members.end()
      && own->second.address.port == 0) {
    node.advertise = own->second.advertised_address();
    return {};
  }
  const bool has_list = !given.get("initial-cluster").empty();
  for (const auto& [name, peer] : members)
    if (peer.address.port == 0)
      return given.invalid_setting_error(
        has_list                                           ? "initial-cluster"
        : given.get("initial-advertise-peer-urls").empty() ? "listen-peer-urls"
                                                           : "initial-advertise-peer-urls",
        "'" + name + "' has port 0, which other members can't connect to; give it a fixed port.");
  if (state == "existing") { // A joining node must never bootstrap a cluster.
    for (const auto& member : members)
      node.seeds.push_back(member.second.advertised_address());
    return {};
  }
  if (state != "new")
    return given.invalid_setting_error("initial-cluster-state",
                                       "'" + state + "' is neither new nor existing.");
  if (members.count(node.name) == 0)
    return given.invalid_setting_error("initial-cluster", "it doesn't contain '" + node.name
                                                            + "', the name of this member.");
  for (const auto& [name, peer] : members)
    node.initial_nodes.push_back(name + '=' + peer.advertised_address());
  node.initial_policy = {"target_members=" + std::to_string(members.size())};
  if (members.size() % 2 == 0)
    node.initial_policy.emplace_back("allow_even=true");
  return {};
}

result<void> translate_client_tls(const settings& given, bool https, serve_options& options) {
  auto& process = options.process;
  if (!https) {
    process.etcd_tls = "off";
    for (const auto* name :
         {"cert-file", "key-file", "trusted-ca-file", "client-cert-auth", "cipher-suites"})
      if (given.get(name, "false") != "false")
        options.warnings.push_back(
          {given.values.at(name).origin, "Ignored, as in etcd: no client URL uses https."});
    return {};
  }
  for (const auto* name : {"cert-file", "key-file"})
    if (given.get(name).empty())
      return given.invalid_setting_error(
        name, "an https client URL requires it; --auto-tls isn't supported.");
  process.etcd_tls_files = {given.get("trusted-ca-file"), given.get("cert-file"),
                            given.get("key-file")};
  process.etcd_tls_files.allow_readable_key = true;
  process.etcd_common_name_auth = given.get("client-cert-auth") == "true";
  // etcd requires client certificates whenever it has a CA, even without --client-cert-auth.
  const bool has_ca = !process.etcd_tls_files.ca_file.empty();
  if (process.etcd_common_name_auth && !has_ca)
    return given.invalid_setting_error("client-cert-auth", "it requires --trusted-ca-file.");
  process.etcd_tls = has_ca ? "mutual" : "server";
  options.etcd_port.anonymous_access = !has_ca;
  return {};
}

bool is_remote_address(const std::string& address) {
  const auto parsed = parse_endpoint(address);
  return parsed && !is_loopback(*parsed);
}

/// Returns the address of a member that is restarted without one.
std::string address_after_restart(const recover::stored_addresses& stored, const endpoint& listen,
                                  const std::string& derived) {
  // No peer depends on a single member's address, so it follows a listener that names a host.
  const bool keeps = !stored.peers.empty()
                     || (is_every_address(listen) && is_remote_address(stored.local));
  return keeps && !stored.local.empty() && listen.port != 0 ? stored.local : derived;
}

} // namespace

result<void> translate_peer_urls(const settings& given, serve_options& options) {
  auto& node = options.node;
  const auto listen = choose_url(given, "listen-peer-urls", "http://localhost:2380", options);
  if (!listen)
    return listen.error();
  auto members = parse_initial_cluster(given);
  if (!members)
    return members.error();
  const auto own = members->find(node.name);
  const auto& fallback = own != members->end() ? own->second : *listen;
  const auto advertised = choose_url(given, "initial-advertise-peer-urls", fallback.listen_url(),
                                     options);
  if (!advertised)
    return advertised.error();
  node.listen = listen->listen_address();
  node.listen_is_explicit = true;
  node.advertise = advertised->advertised_address();
  if (is_every_address(advertised->address))
    options.warnings.push_back(
      {"--initial-advertise-peer-urls",
       "No host is given. Unless the data directory has an address, members on other machines "
       "can't reach this member."});
  if (members->empty())
    members->emplace(node.name, *advertised);
  return translate_initial_cluster(given, *members, node);
}

result<bool> peers_use_https(const settings& given) {
  const auto listen = parse_urls(given, "listen-peer-urls", "http://localhost:2380");
  const auto advertised = parse_urls(given, "initial-advertise-peer-urls");
  const auto members = parse_initial_cluster(given);
  if (!listen || !advertised || !members)
    return !listen ? listen.error() : !advertised ? advertised.error() : members.error();
  const auto& port = listen->front();
  const auto mixed_error = [&](const std::string& name, const url& other) {
    return given.invalid_setting_error(
      name, other.listen_url() + " differs in its scheme from " + port.listen_url()
              + " of --listen-peer-urls; use https for all peer URLs, or for none.");
  };
  if (!advertised->empty() && advertised->front().https != port.https)
    return mixed_error("initial-advertise-peer-urls", advertised->front());
  for (const auto& member : *members)
    if (member.second.https != port.https)
      return mixed_error("initial-cluster", member.second);
  // An https URL that isn't served must not leave only a plaintext port.
  for (const auto& other : *listen)
    if (other.https && !port.https)
      return mixed_error("listen-peer-urls", other);
  return port.https;
}

result<std::string> peer_url_to_keep(
  const settings& given, const node_options& node, bool is_overridden,
  const std::function<result<recover::stored_addresses>()>& read_stored) {
  const std::string name = "initial-advertise-peer-urls";
  const auto members = parse_initial_cluster(given);
  const auto urls = parse_urls(given, "listen-peer-urls", "http://localhost:2380");
  const auto listen = parse_endpoint(node.listen_address());
  if (!members || !urls || !listen)
    return !members ? members.error() : !urls ? urls.error() : listen.error();
  const auto configured = node.advertised_address();
  const bool is_given = is_overridden || !given.get(name).empty() || members->count(node.name) != 0;
  const bool lists_local_cluster = members->size() > 1
                                   && std::none_of(
                                     members->begin(), members->end(), [](const auto& member) {
                                       return is_remote_address(member.second.advertised_address());
                                     });
  if (is_given && (is_remote_address(configured) || lists_local_cluster))
    return std::string{};
  const auto stored = read_stored();
  if (!stored) // The node reports unusable storage itself, but must not start at a guessed address.
    return is_given || is_loopback(*listen) ? result<std::string>{std::string{}} : stored.error();
  const std::string remedy = "; give the URL at which the other members reach this member.";
  if (!is_given && stored->has_cluster && stored->local.empty() && is_every_address(*listen))
    return given.invalid_setting_error(name, "the data directory has no address" + remedy);
  const auto address = is_given ? configured : address_after_restart(*stored, *listen, configured);
  const auto remote = std::find_if(stored->peers.begin(), stored->peers.end(), is_remote_address);
  const bool is_confirmed = is_given && address == stored->local;
  if (!is_remote_address(address) && remote != stored->peers.end() && !is_confirmed)
    return given.invalid_setting_error(
      name, address + " is a loopback address, but another member is at " + *remote + remedy);
  return address == configured ? std::string{} : urls->front().scheme() + "://" + address;
}

bool is_single_member_at_any_port(const node_options& node) {
  const auto advertised = parse_endpoint(node.advertised_address());
  return node.initial_nodes.empty() && node.seeds.empty() && advertised && advertised->port == 0;
}

result<void> translate_client_urls(const settings& given, serve_options& options) {
  auto listen = parse_urls(given, "listen-client-urls", "http://localhost:2379");
  auto http = parse_urls(given, "listen-client-http-urls");
  auto metrics = parse_urls(given, "listen-metrics-urls");
  for (const auto* urls : {&listen, &http, &metrics})
    if (!*urls)
      return urls->error();
  listen->insert(listen->end(), http->begin(), http->end());
  std::stable_partition(listen->begin(), listen->end(), is_https);
  const auto& primary = listen->front();
  if (!primary.https && std::any_of(metrics->begin(), metrics->end(), is_https))
    return given.invalid_setting_error("listen-metrics-urls",
                                       "https requires an https client URL.");
  const auto advertised = choose_url(given, "advertise-client-urls", primary.listen_url(), options);
  if (!advertised)
    return advertised.error();
  options.process.etcd = primary.listen_address();
  options.process.etcd_advertise = advertised->advertised_address();
  options.etcd_port.advertise_scheme = advertised->scheme();
  for (const auto& listener : *listen) {
    if (&listener != &primary)
      options.etcd_port.extra_urls.push_back(listener.listen_url());
    if (!listener.https && !is_loopback(listener.address))
      options.warnings.push_back(
        {"--listen-client-urls",
         listener.listen_url()
           + " has no TLS: unless auth is enabled, every client has full access."});
  }
  for (const auto& each : *metrics)
    options.etcd_port.metrics_urls.push_back(each.listen_url());
  return translate_client_tls(given, primary.https, options);
}

} // namespace quorate::app::etcd_config
