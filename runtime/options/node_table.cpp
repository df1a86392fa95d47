// The option table of a node, and the checks across its options.
#include "quorate/endpoint.hpp"
#include "quorate/internal/addresses.hpp"
#include "messages/membership.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/options/shared_rows.hpp"

namespace quorate {

namespace options {

namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using node_option_specs = std::vector<option_spec<node_options>>;

// The public header describes each option in one line; these help texts explain how to choose a
// value.

/// Platforms pass an empty zone for a machine that has none.
value_rule zone_rule() {
  auto out = text_length_rule(0, limits::name_bytes_max);
  out.is_empty_unset = true;
  return out;
}

node_option_specs identity_option_specs() {
  return {
    option<&node_options::name>(
      {"name", "name",
       "The node's name, unique in its cluster; with TLS, the name in its certificate."},
      text_length_rule(1, limits::name_bytes_max)),
    option<&node_options::cluster_name>(
      {"cluster-name", "cluster_name",
       "The cluster's name; connections from other clusters are rejected."},
      text_length_rule(1, limits::name_bytes_max)),
    option<&node_options::listen>(
      {"listen", "listen",
       "The listen address; without a host, all interfaces; with port 0, any free port."},
      address_rule(text_syntax::listen_address)),
    option<&node_options::advertise>(
      {"advertise", "advertise",
       "The address that other nodes and clients use, if it differs from the listen address; "
       "port 0 means the listen port."},
      address_rule(text_syntax::advertised_address)),
    option<&node_options::seeds>(
      {"seeds", "seeds",
       "Addresses of cluster nodes to join through, which may include this node; without seeds, "
       "the node uses its data directory or waits for 'quorate bootstrap'.",
       "seed"},
      address_list_rule(0, limits::seeds_max)),
    option<&node_options::parked>(
      {"parked", "parked", "Register as standby: the node waits until an operator activates it."},
      boolean_rule()),
    option<&node_options::role>(
      {"role", "role",
       "server: the node may become a learner and a voter; worker: it never does, and its row is "
       "removed soon after it stops."},
      choice_rule(text_syntax::node_role)),
    option<&node_options::zone>(
      {"zone", "zone",
       "The node's failure domain, such as an availability zone or a rack; voters are spread over "
       "zones."},
      zone_rule()),
    option<&node_options::initial_nodes>(
      {"initial-nodes", "initial_nodes",
       "The nodes that bootstrap the cluster together; the same list on all of them "
       "(docs/deployment.md). After the bootstrap, and for a node that isn't listed, they are seeds."},
      text_list_rule(0, limits::members_max, text_syntax::initial_node)),
    option<&node_options::initial_policy>(
      {"initial-policy", "initial_policy",
       "Policy settings for the bootstrapped cluster; the same on all initial nodes."},
      text_list_rule(0, 32, text_syntax::policy_setting)),
  };
}

node_option_specs security_option_specs() {
  auto out = tls_option_specs<node_options>(
    "PEM file with this node's certificate, followed by any intermediate certificates.");
  out.push_back(option<&node_options::insecure>(
    {"insecure", "insecure",
     "Accept connections from other hosts without TLS: everyone who reaches the port has full "
     "access."},
    boolean_rule()));
  return out;
}

node_option_specs data_option_specs() {
  return {
    option<&node_options::data_dir>(
      {"data-dir", "data_dir",
       "The data directory, created if missing; every node except a worker needs this or "
       "in-memory."},
      path_rule()),
    option<&node_options::in_memory>(
      {"in-memory", "in_memory",
       "Keep the data in memory only, instead of in a data directory: every start creates a new "
       "node, and a restart of a majority of the voters loses the cluster."},
      boolean_rule()),
    disk_reserve_option<node_options>(),
    memory_limit_option<node_options>(),
    option<&node_options::history_on_disk>(
      {"history-on-disk", "history_on_disk",
       "How long history that leaves memory is retained on disk, while a member serves etcd "
       "clients; limited to a tenth of the file system; 0s: none."},
      duration_range_rule(milliseconds{0}, hours{24})),
    option<&node_options::history_age_max>(
      {"history-age-max", "history_age_max",
       "The leader compacts history of this age, so that clients can't read deleted and replaced "
       "values; set it on all servers; 0s: no limit."},
      duration_range_rule(milliseconds{0}, hours{365 * 24})),
    option<&node_options::handover_timeout>(
      {"handover-timeout", "handover_timeout",
       "How long a stopping member waits until a waiting node has its data and its vote "
       "(docs/deployment.md)."},
      duration_range_rule(milliseconds{1'000}, hours{24})),
    snapshot_entries_option<node_options>(),
    snapshot_log_ratio_option<node_options>(),
    option<&node_options::feature_level>(
      {"feature-level", "feature_level",
       "The highest feature level that the node uses. 8 allows a downgrade to release 0.7.0."},
      count_range_rule(membership::feature_level_min, membership::this_build.feature_level)),
  };
}

node_option_specs timing_option_specs() {
  return {
    tick_option<node_options>(),
    election_ticks_option<node_options>(),
    heartbeat_option<node_options>(),
    deadline_option<node_options>("The timeout of this process's client and operator requests."),
    option<&node_options::slow_request>(
      {"slow-request", "slow_request",
       "Client requests slower than this are logged with a latency breakdown; 0s: off."},
      duration_range_rule(milliseconds{0}, hours{1})),
    work_lease_option<node_options>(),
  };
}

node_option_specs connection_option_specs() {
  return {
    option<&node_options::connections_max>(
      {"max-connections", "connections_max",
       "The maximum number of client connections; lower if the limit of open files "
       "requires it."},
      count_range_rule(16, 65'536)),
    handshake_timeout_option<node_options>("The timeout of the connection handshake."),
    link_heartbeat_option<node_options>(),
    link_timeout_option<node_options>(),
    option<&node_options::worker_threads>(
      {"worker-threads", "worker_threads", "The number of actor threads; 0: two, on any machine."},
      count_range_rule(0, limits::worker_threads_max)),
  };
}

/// These options have the names of etcd's flags.
node_option_specs peer_tls_option_specs() {
  constexpr auto peer = &node_options::peer_tls;
  const auto names = text_list_rule(0, 256, text_syntax::any);
  return {
    option<peer, &tls_options::certificate_file>(
      {"peer-cert-file", "peer_tls.certificate_file",
       "PEM file with an ordinary certificate for this node's own port, instead of tls-cert; every "
       "accepted peer has full access (docs/security.md)."},
      path_rule()),
    option<peer, &tls_options::key_file>(
      {"peer-key-file", "peer_tls.key_file", "PEM file with the private key of peer-cert-file."},
      path_rule()),
    option<peer, &tls_options::ca_file>({"peer-trusted-ca-file", "peer_tls.ca_file",
                                         "PEM file with the CA certificates that verify peers."},
                                        path_rule()),
    option<peer, &peer_tls_options::client_certificate_file>(
      {"peer-client-cert-file", "peer_tls.client_certificate_file",
       "PEM file with the certificate for outbound connections; by default peer-cert-file."},
      path_rule()),
    option<peer, &peer_tls_options::client_key_file>(
      {"peer-client-key-file", "peer_tls.client_key_file",
       "PEM file with the private key of peer-client-cert-file."},
      path_rule()),
    option<peer, &peer_tls_options::crl_file>(
      {"peer-crl-file", "peer_tls.crl_file", "A revocation list for peers, in PEM or DER."},
      path_rule()),
    option<peer, &peer_tls_options::allowed_common_names>(
      {"peer-cert-allowed-cn", "peer_tls.allowed_common_names",
       "A peer's certificate must have one of these common names."},
      names),
    option<peer, &peer_tls_options::allowed_host_names>(
      {"peer-cert-allowed-hostname", "peer_tls.allowed_host_names",
       "A peer's certificate must be valid for one of these host names or IP addresses."},
      names),
    option<peer, &peer_tls_options::skip_source_address_check>(
      {"peer-skip-client-san-verification", "peer_tls.skip_source_address_check",
       "Accept a peer that connects from an address that its certificate doesn't name."},
      boolean_rule()),
  };
}

result<void> check_peer_tls(const node_options& node, const option_name_formatter& name_of) {
  const auto& peer = node.peer_tls;
  const bool has_client_files = !peer.client_certificate_file.empty()
                                || !peer.client_key_file.empty();
  if (!peer.wanted() && !has_client_files && peer.crl_file.empty()
      && peer.allowed_common_names.empty() && peer.allowed_host_names.empty())
    return {};
  if (node.tls.wanted() || !node.tls_secret_file.empty())
    return conflict_error("Peer certificates and their rules exclude "
                          + name_of(node.tls.wanted() ? "tls-cert" : "tls-secret")
                          + "; use one kind of TLS.");
  for (const auto& [name, file] : {std::pair{"peer-cert-file", &peer.certificate_file},
                                   std::pair{"peer-key-file", &peer.key_file},
                                   std::pair{"peer-trusted-ca-file", &peer.ca_file}})
    if (file->empty())
      return conflict_error(name_of(name) + " is missing: peer TLS needs all of "
                            + name_of("peer-cert-file") + ", " + name_of("peer-key-file") + " and "
                            + name_of("peer-trusted-ca-file") + '.');
  if (peer.client_certificate_file.empty() != peer.client_key_file.empty())
    return conflict_error(name_of("peer-client-cert-file") + " and "
                          + name_of("peer-client-key-file") + " need each other; give both.");
  if (!peer.allowed_common_names.empty() && !peer.allowed_host_names.empty())
    return conflict_error(name_of("peer-cert-allowed-cn") + " and "
                          + name_of("peer-cert-allowed-hostname")
                          + " exclude each other; give one of them.");
  return {};
}

/// A voter that forgets its log can lose the cluster, so memory is never its default storage. A
/// parked node votes once it is activated.
result<void> check_storage(const node_options& node, const option_name_formatter& name_of) {
  const bool has_directory = !node.data_dir.empty();
  if (node.storage && has_directory)
    return conflict_error("storage: either that or " + name_of("data-dir") + '.');
  if (node.in_memory && (has_directory || node.storage))
    return conflict_error(name_of("in-memory") + " and "
                          + (has_directory ? name_of("data-dir") : "storage")
                          + " exclude each other; give one of them.");
  if (has_directory || node.storage || node.in_memory || node.role == "worker")
    return {};
  return conflict_error(name_of("data-dir")
                        + " is missing, so this node, which can vote, would lose its data at every "
                          "restart. Give "
                        + name_of("data-dir") + "; or " + name_of("in-memory")
                        + " if the data is disposable; or set " + name_of("role")
                        + " to worker if the node should never vote.");
}

node_option_specs all_node_options() {
  node_option_specs out;
  add_option_group(out, "Identity and addresses", identity_option_specs());
  add_option_group(out, "Security", security_option_specs());
  add_option_group(out, "Peer TLS with ordinary certificates", peer_tls_option_specs());
  add_option_group(out, "Data", data_option_specs());
  add_option_group(out, "Timing", timing_option_specs());
  add_option_group(out, "Connections and threads", connection_option_specs());
  return out;
}

} // namespace

template <>
const std::vector<option_spec<node_options>>& table() {
  static const auto found = all_node_options();
  return found;
}

error conflict_error(const std::string& message) {
  return make_error(errc::invalid_argument, message);
}

result<void> check_tls(const tls_options& tls, const std::string& secret_file,
                       const option_name_formatter& name_of) {
  if (tls.wanted() && !secret_file.empty())
    return conflict_error(name_of("tls-secret") + " replaces " + name_of("tls-ca") + ", "
                          + name_of("tls-cert") + " and " + name_of("tls-key")
                          + "; give either the secret or the certificates.");
  struct tls_file_option {
    const char* option;
    const std::string* file;
  };
  for (const auto& [name, file] :
       {tls_file_option{"tls-ca", &tls.ca_file}, tls_file_option{"tls-cert", &tls.certificate_file},
        tls_file_option{"tls-key", &tls.key_file}})
    if (tls.wanted() && file->empty())
      return conflict_error(name_of(name) + " is missing: TLS needs all of " + name_of("tls-ca")
                            + ", " + name_of("tls-cert") + " and " + name_of("tls-key")
                            + ", or none of them.");
  return {};
}

result<void> check_link_timeout(milliseconds link_heartbeat, milliseconds link_timeout,
                                const option_name_formatter& name_of) {
  if (link_timeout > 2 * link_heartbeat)
    return {};
  return conflict_error(name_of("link-timeout") + " is "
                        + format_for_message(option_kind::duration, link_timeout)
                        + ": it must be more than twice " + name_of("link-heartbeat")
                        + ", which is " + format_for_message(option_kind::duration, link_heartbeat)
                        + ", or healthy connections would time out.");
}

result<void> check_consistency(const node_options& options, const option_name_formatter& name_of) {
  if (auto valid = check_procedures(options.procedures); !valid)
    return valid;
  if (auto valid = check_tls(options.tls, options.tls_secret_file, name_of); !valid)
    return valid;
  if (auto valid = check_peer_tls(options, name_of); !valid)
    return valid;
  if (auto valid = check_bootstrap(options, name_of); !valid)
    return valid;
  if (options.role == "worker" && (options.parked || is_initial_node(options)))
    return conflict_error(name_of("role") + " is worker, which never becomes a member; give "
                          + name_of("seeds") + ", and neither " + name_of("initial-nodes") + " nor "
                          + name_of("parked") + '.');
  const auto address = options.listen_address();
  const auto listen = parse_endpoint(address);
  if (!listen)
    return listen.error();
  if (is_every_address(*listen) && options.advertise.empty() && !is_initial_node(options))
    return conflict_error(
      name_of("listen") + " is " + quote_for_message(address)
      + ", which names no host that other nodes could connect to; give that address with "
      + name_of("advertise") + '.');
  if (!is_loopback(*listen) && !options.tls.wanted() && options.tls_secret_file.empty()
      && !options.peer_tls.wanted() && !options.insecure)
    return conflict_error(name_of(address == options.listen ? "listen" : "initial-nodes") + " is "
                          + quote_for_message(address)
                          + ", and without TLS everyone who reaches it has full access; give "
                          + name_of("tls-ca") + ", " + name_of("tls-cert") + " and "
                          + name_of("tls-key") + ", or listen on 127.0.0.1, or add "
                          + name_of("insecure") + '.');
  if (auto valid = check_link_timeout(options.link_heartbeat, options.link_timeout, name_of);
      !valid)
    return valid;
  return check_storage(options, name_of);
}

} // namespace options

result<void> node_options::validate() const {
  return options::validate_options(*this, options::member_name_of<node_options>);
}

} // namespace quorate
