// What a node that is alone in its process is started with. Every option has a unit in its name or
// type, and a range.
#pragma once

#include <quorate/export.hpp>
#include <quorate/membership.hpp>
#include <quorate/notice.hpp>
#include <quorate/procedure.hpp>
#include <quorate/result.hpp>
#include <quorate/tls.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

namespace storage {
class store;
} // namespace storage

/// Options of `node`. The defaults suit a data centre: a leader says that it lives every 200 ms,
/// and a follower that hears nothing for 1 to 1.5 s campaigns.
struct node_options {
  /// The node's name, 1 to 255 bytes, unique in its cluster. With TLS, the one in its certificate.
  std::string name{};
  /// The cluster's name, 1 to 255 bytes; a node of another cluster isn't talked to.
  std::string cluster_name = "quorate";
  /// Where connections are taken: `host:port`, `[ipv6]:port` or `:port` for all addresses of the
  /// machine. Port 0: any that is free.
  std::string listen = "127.0.0.1:7400";
  /// Where other nodes and clients reach it, if that isn't `listen`; port 0: the one listened on.
  /// Has to name a host if `listen` doesn't.
  std::string advertise{};
  /// Addresses of other nodes of the cluster, 0 to 64; its own may be among them. Without any, it
  /// waits to be provisioned, or for what its data directory knows.
  std::vector<std::string> seeds{};
  /// Where the node keeps its data. Made if need be; what it lies in has to be there. Unless
  /// its `role` is `worker`, a node needs this, `storage` or `in_memory`.
  std::string data_dir{};
  /// Instead of a `data_dir`: what the node keeps its data on. It should pass the tests of
  /// quorate/testing/storage_conformance.hpp.
  std::shared_ptr<storage::store> storage{};
  /// Register as `standby`: the node waits until an operator activates it.
  bool parked = false;

  /// Who is let in, and how this node shows who it is.
  tls_options tls{};
  /// Take connections from other hosts without TLS. Refused unless it's said, because anybody who
  /// reaches the port may then do everything.
  bool insecure = false;

  /// The unit of all election timing; 1 ms to 1 s.
  std::chrono::milliseconds tick{100};
  /// A follower that hears nothing of a leader for so many ticks, and up to half as many more,
  /// campaigns; 3 to 1,000.
  std::uint32_t election_ticks = 10;
  /// How often a node outside of consensus says that it lives; 1 ms to 1 min.
  std::chrono::milliseconds heartbeat{1'000};
  /// A snapshot is taken after so many log entries, at least 1, or after 64 MiB of log, once the
  /// log has so many times the snapshot's bytes, 0 to 1,000.
  std::uint64_t snapshot_entries = 10'000;
  std::uint64_t snapshot_log_ratio = 2;
  /// How long a client or operator call of this process may take; 1 ms to 1 h.
  std::chrono::milliseconds deadline{10'000};
  /// What is kept free of the file system that `data_dir` is on, 0 to 1 TiB; 0: nothing. See
  /// `local_cluster_options::disk_reserve_bytes`.
  std::uint64_t disk_reserve_bytes = std::uint64_t{128} << 20;

  /// Connections that are taken at a time, 16 to 65,536; fewer if the process may not open so many
  /// files.
  std::size_t connections_max = 4'096;
  /// How long somebody who connects, or is connected to, may take to say who it is; 10 ms to 1 min.
  std::chrono::milliseconds handshake_timeout{5'000};
  /// A connection says that it lives after so long without anything else; 10 ms to 1 min.
  std::chrono::milliseconds link_heartbeat{500};
  /// A connection that brings nothing for so long has ended; more than twice `link_heartbeat`, up
  /// to 10 min.
  std::chrono::milliseconds link_timeout{3'000};

  /// Threads that run actors; 0: two, which is all that a node has work for. Up to 1,024.
  std::size_t worker_threads = 0;

  /// Requests of clients that take longer are told by `node::diagnostics`, and so stand in the log;
  /// 0 to 1 h, 0: none. As exact as `tick`.
  std::chrono::milliseconds slow_request{500};

  /// The memory limit for keys, values and sessions, 0 to 1 TiB. At the limit, a leader refuses
  /// writes that add data with `memory_full`. 0: three quarters of the memory that the process may
  /// use, after 96 MiB for the program and its log. The data counts twice, and the limit is capped
  /// at 8 GiB, while a member or learner has no `data_dir`.
  std::uint64_t memory_limit_bytes = 0;

  /// Called for everything that happens to the node, from its start until it is destroyed: that it
  /// has halted, has lost its leader, or runs out of disk. With `to_string`, that is its log. One
  /// call after the other; it may take its time. Empty: troubles are written to standard error.
  std::function<void(const notice&)> on_notice{};

  /// The newest feature level that the node takes part in, 8 or 9. The cluster stays at the lowest
  /// level of its members and learners. At 8, each of its nodes can go back to release 0.7.0.
  std::uint32_t feature_level = 9;

  /// The nodes that found the cluster together, `name=host:port` each, 0 to 9; the same in the same
  /// order on all of them. They become one cluster by themselves, whenever they start. After that,
  /// and for a node that isn't listed, they are seeds. For a listed node, the defaults of `listen`
  /// and `advertise` follow from its entry.
  std::vector<std::string> initial_nodes{};
  /// What the policy of that cluster has other than by default, `knob=value` each; as many members
  /// as `initial_nodes` are always wanted. The same on all of them.
  std::vector<std::string> initial_policy{};

  /// When this process has died, others have its part of shared work (quorate/shards.hpp) after so
  /// long; 1 s to 1 h.
  std::chrono::milliseconds work_lease{10'000};

  /// What `client::call` runs while this node leads. All nodes that may lead have the same names.
  procedure_table procedures{};

  /// While a member serves etcd's clients, history that leaves the memory stays in `data_dir` for
  /// so long, in a tenth of the file system at most; 0 to 24 h, 0: not at all.
  std::chrono::milliseconds history_on_disk{900'000};

  /// `server`: the node may become a learner and a voter. `worker`: it never does, and its row is
  /// removed soon after it stops. Use `worker` for application processes next to dedicated servers.
  std::string role = "server";

  /// The node's failure domain, such as an availability zone or a rack; up to 255 bytes. Voters are
  /// spread over zones. Empty: unknown.
  std::string zone{};

  /// Instead of `tls`: a file with a random secret that all nodes share (docs/security.md). It
  /// secures the node's own port. Every holder of the secret has full access.
  std::string tls_secret_file{};

  /// Use `listen` even if it equals its default, instead of the node's entry in `initial_nodes`.
  /// `option_list` sets this whenever `listen` is given.
  bool listen_is_explicit = false;

  /// Instead of `tls`: ordinary certificates, as etcd's peers use them (docs/security.md). They
  /// secure the node's own port.
  peer_tls_options peer_tls{};

  /// While this node leads, it compacts history of this age, so that clients can't read deleted and
  /// replaced values (docs/backup.md). Set it on all servers. 0 to 365 days; 0: no limit.
  std::chrono::milliseconds history_age_max{0};

  /// Instead of a `data_dir`: keep the data in memory only. Each start creates a new node, and a
  /// restart of a majority of the voters loses the cluster. For tests and disposable data.
  bool in_memory = false;

  /// How long a stopping member waits until a waiting node has its data and its vote
  /// (docs/deployment.md); 1 s to 24 h.
  std::chrono::milliseconds handover_timeout{20'000};

  /// Where it listens, and where others reach it, by all of these.
  QUORATE_EXPORT std::string listen_address() const;
  QUORATE_EXPORT std::string advertised_address() const;

  /// `invalid_argument`, naming the option and its range. Looks at no file and no host.
  QUORATE_EXPORT result<void> validate() const;
};

/// How the process of a node is watched, and when it ends by itself: what `quorate serve` can be
/// told beside the options of its node, and any service that wants to take the same.
struct process_options {
  /// Where health, status and metrics are shown: an address to listen on, or `off`.
  std::string http = "127.0.0.1:7401";
  /// The form of the lines on standard error: `text` or `json`.
  std::string log_format = "text";
  /// End the process when its node has halted, so that whoever watches processes notices, and acts.
  bool exit_on_halt = false;
  /// Where clients of etcd find the cluster: an address to listen on, or `off`.
  std::string etcd = "off";
  /// Where these clients reach it, if that isn't `etcd`; port 0: the one listened on. Has to name a
  /// host if `etcd` doesn't.
  std::string etcd_advertise{};
  /// If the port has TLS: `mutual`, clients of etcd show a certificate; `server`, they may have a
  /// password instead; `off`, their port is plain.
  std::string etcd_tls = "mutual";
  /// How long a simple token lives after its last use, and a signed one after it was made.
  std::chrono::milliseconds etcd_token_ttl{300'000};
  /// With one of these files, tokens are JWTs. The first signs them: a private key, or the secret
  /// of `HS256`. The second checks them; without it, the private key's public part does.
  std::string etcd_jwt_key{};
  std::string etcd_jwt_public_key{};
  std::string etcd_jwt_method = "RS256";
  /// How often a watch of etcd without events reports its progress, if its client asks for that.
  std::chrono::milliseconds etcd_progress_interval{5'000};
  /// The listen address of the job queues' HTTP API, or `off`.
  std::string queue_http = "off";
  /// The lowest severity that is logged: `info`, `warning` or `error`.
  std::string log_level = "info";
  /// Serve `/metrics` without credentials, even when auth is enabled.
  bool metrics_without_auth = false;
  /// The etcd port's own certificate and key, from any CA, instead of the node's. `ca_file`
  /// verifies client certificates; it is optional if `etcd_tls` is `server`.
  tls_options etcd_tls_files{};
  /// With `etcd_tls_files`: the common name of a client certificate is the client's user name.
  bool etcd_common_name_auth = false;
  /// The maximum size of an etcd request that writes, 1 B to 15 MiB. A single value is also limited
  /// to 2 MiB.
  std::uint64_t etcd_request_bytes_max = std::uint64_t{1'536} << 10;
  /// The highest valid `etcd_request_bytes_max`.
  static constexpr std::uint64_t etcd_request_bytes_limit = std::uint64_t{15} << 20;
  /// Let the dashboard show and change jobs and durable entities, with the viewer's permissions.
  bool dashboard_data = false;
  /// How long the process keeps serving after SIGTERM has made it unready, so that load balancers
  /// notice; 0 to 10 min. It applies only if the process was probed or called in the last minute.
  std::chrono::milliseconds shutdown_delay{2'000};
  /// The queue port's own certificate and key, from any CA, instead of the node's. The optional
  /// `ca_file` verifies client certificates, whose common name is the user name.
  tls_options queue_http_tls_files{};
  /// The origins, such as `https://shop.example`, whose pages may call the HTTP APIs of entities
  /// and queues; `*` allows all. If the list isn't empty, requests from other origins are refused.
  std::vector<std::string> allowed_origins{};
  /// The names by which the HTTP ports on loopback are reached, besides `localhost` and IP
  /// addresses. If the list isn't empty, the JSON APIs refuse other names at every address.
  std::vector<std::string> allowed_hosts{};
  /// Log each request to the JSON APIs.
  bool access_log = false;
  /// A further address that serves the dashboard together with the console, or `off`.
  std::string console = "off";
  /// These three raise the `history_options` of each set that a `durable_service` hosts.
  std::uint64_t call_history_bytes = 0;
  bool call_payloads = false;
  bool call_log = false;

  /// `invalid_argument`, naming the option and what is allowed.
  QUORATE_EXPORT result<void> validate() const;
};

/// Options of `remote_cluster`.
struct remote_options {
  /// Addresses of nodes of the cluster, at least one, 64 at most. Any will do: the first that
  /// answers says where the others are.
  std::vector<std::string> addresses{};
  /// The cluster's name; empty: whatever the first node belongs to.
  std::string cluster_name{};
  /// As whom to connect; with TLS, the name in the certificate, and empty: that one.
  std::string name{};
  /// A certificate of a client or an operator; for nodes with `peer_tls`, an ordinary certificate
  /// that they accept from a peer. Without: plain connections.
  tls_options tls{};
  /// How long a call may take; 1 ms to 1 h.
  std::chrono::milliseconds deadline{10'000};
  /// See `node_options`.
  std::chrono::milliseconds handshake_timeout{5'000};
  std::chrono::milliseconds link_heartbeat{500};
  std::chrono::milliseconds link_timeout{3'000};
  /// Threads that run actors, 1 to 1,024.
  std::size_t worker_threads = 1;

  /// As in `node_options`.
  std::chrono::milliseconds work_lease{10'000};
  /// The name of this process among those that share work, up to 255 bytes. One that comes back
  /// under its former name soon gets the shards that it had. Empty: a new one each time.
  std::string work_name{};

  /// Instead of `tls`: the file with the cluster's shared secret. The client connects as an
  /// operator, and an empty `cluster_name` means `quorate`.
  std::string tls_secret_file{};

  /// `invalid_argument`, naming the option and its range.
  QUORATE_EXPORT result<void> validate() const;
};

} // namespace quorate
