// Serves etcd's v3 API for a quorate node, over gRPC and as JSON over HTTP.
//
//   auto node = quorate::node::start(options);
//   quorate::etcd::server_options etcd_options;
//   etcd_options.listen = "127.0.0.1:2379";
//   auto server = quorate::etcd::server::start(*node, etcd_options);
//
//   $ etcdctl put greeting hello
#pragma once

#include <quorate/node.hpp>
#include <quorate/result.hpp>
#include <quorate/tls.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate::etcd {

/// Options for the auth tokens that are issued at login (docs/security.md).
struct token_options {
  /// Token lifetime, counted from the last use of a simple token or the creation of a JWT; 1 s to 7
  /// days.
  std::chrono::milliseconds ttl{300'000};
  /// Setting either file enables JWTs. `jwt_key_file` holds the signing key: a PEM private key or
  /// an HMAC secret. `jwt_public_key_file` holds the verification key, which HMAC does not need.
  std::string jwt_key_file{};
  std::string jwt_public_key_file{};
  std::string jwt_method = "RS256"; ///< `RS`, `ES` or `HS`, followed by `256`, `384` or `512`.
};

struct server_options {
  /// The listen address: `host:port`, `[ipv6]:port`, or `:port` for all interfaces. Port 0 picks a
  /// free port.
  std::string listen = "127.0.0.1:2379";
  /// The address advertised to clients, if different from `listen`. Port 0 means the listening
  /// port.
  std::string advertise;
  /// TLS files, as for the node: clients must present a cluster certificate. Empty means plaintext.
  tls_options tls;
  /// Optional source of additional text for `/metrics`.
  std::function<std::string()> metrics;
  /// With `tls`: clients may authenticate by password instead of by certificate. Clients with
  /// neither are denied.
  bool certificate_optional = false;
  token_options tokens{};
  /// How often a watch without events reports its progress, if its client has asked for that;
  /// 100 ms to a day.
  std::chrono::milliseconds progress_interval{5'000};
  /// If true, the certificates in `tls` may come from any CA, not only the cluster's CA, and TLS
  /// 1.2 is accepted. Verified clients have full access while auth is disabled. With
  /// `certificate_optional`, `tls.ca_file` may be empty.
  bool external_ca = false;
  /// With `external_ca`: the common name of a client certificate is the client's user name.
  bool common_name_auth = false;
  /// With `external_ca` and `certificate_optional`: clients without a certificate also have full
  /// access while auth is disabled.
  bool anonymous_access = false;
  /// Serve `/metrics` without credentials, even when auth is enabled.
  bool metrics_without_auth = false;
  /// Further listen addresses, as `http://host:port` or, with `tls`, `https://host:port`.
  std::vector<std::string> extra_urls{};
  /// Like `extra_urls`, but these serve only the health checks, the version and the metrics.
  std::vector<std::string> metrics_urls{};
  /// The scheme of the advertised URL, `http` or `https`. If empty, the scheme is `https` with
  /// `tls` and `http` without.
  std::string advertise_scheme{};
  /// Called when the TLS files have changed but cannot be loaded; the previous files then stay in
  /// use. The callback must not block.
  std::function<void(const error&)> on_tls_failure{};
  /// Called when the TLS files are usable again after `on_tls_failure`. Must not block.
  std::function<void()> on_tls_recovery{};
  /// Called after the port's memory for requests or responses was exhausted, at most twice a
  /// minute. Must not block.
  std::function<void(const error&)> on_overload{};
  /// The node's `tick` times its `election_ticks`; less than 1 s counts as 1 s. Without a leader,
  /// requests that require one fail after two such timeouts, and open streams after three.
  std::chrono::milliseconds election_timeout{1'000};
  /// The maximum size of a request that writes, 1 B to 15 MiB. The store also limits a single value
  /// to 2 MiB, and a key to 1.5 MiB.
  std::size_t request_bytes_max = std::size_t{1'536} << 10;
  /// Returns whether the process is about to stop. Then `/readyz` fails, and HTTP/1.1 responses
  /// close their connections. Must not block.
  std::function<bool()> is_draining{};
  /// Called for each request of `/readyz`. Must not block.
  std::function<void()> on_readiness_probe{};
  /// The names by which HTTP/1.1 clients may reach a plaintext port on loopback, besides
  /// `localhost`, IP addresses, and the hosts of `listen` and `advertise`.
  std::vector<std::string> allowed_hosts{};

  /// Returns `invalid_argument`, with the option's name and allowed values, if an option is
  /// invalid.
  result<void> validate() const;
};

/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class server {
public:
  /// Starts serving. The node must outlive the server and must not be moved. Errors:
  /// `invalid_argument`; `address_unusable`; `tls_unusable`.
  static result<server> start(node& local_node, server_options options);

  /// Validates the options and the files that `start` would read, without opening a port. Errors:
  /// `invalid_argument`; `tls_unusable`.
  static result<void> check(const server_options& options);

  server(server&&) noexcept;
  server& operator=(server&&) noexcept;
  /// Calls `stop`.
  ~server();

  /// Returns the numeric listen address as `host:port`.
  const std::string& address() const noexcept;
  /// Returns the advertised URL: `http://host:port` or `https://host:port`.
  const std::string& url() const noexcept;

  /// Waits up to one second for requests in flight, then closes all connections. Idempotent.
  void stop();

private:
  class state;
  explicit server(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::etcd
