// A port beside a node at which etcd's v3 clients find a quorate cluster: gRPC and JSON over HTTP.
//
//   auto node = quorate::node::start(options);
//   quorate::etcd::front_options at;
//   at.listen = "127.0.0.1:2379";
//   auto front = quorate::etcd::front::start(*node, at);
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

/// What users get for their passwords (docs/security.md).
struct token_options {
  /// How long a simple token lives after its last use, and a signed one after it was made; 1 s to
  /// 7 days.
  std::chrono::milliseconds ttl{300'000};
  /// With one of these files, tokens are JWTs. The first signs them: a private key in PEM, or the
  /// secret of `HS256`. The second checks them, unless there is a secret.
  std::string jwt_key_file{};
  std::string jwt_public_key_file{};
  std::string jwt_method = "RS256"; ///< `RS`, `ES` or `HS`, and `256`, `384` or `512`.
};

struct front_options {
  /// `host:port`, `[ipv6]:port` or `:port` for all addresses of the machine; port 0: any that is
  /// free.
  std::string listen = "127.0.0.1:2379";
  /// Where clients reach it, if that isn't `listen`; port 0: the one listened on. Members tell it
  /// to clients, which follow it.
  std::string advertise;
  /// As those of the node: who connects shows a certificate of the cluster. None: plain.
  tls_options tls;
  /// For `/metrics`, beside what the front says by itself; may be empty.
  std::function<std::string()> metrics;
  /// With `tls`: who has a user's password needs no certificate. Without either, nothing is
  /// allowed.
  bool certificate_optional = false;
  token_options tokens{};
  /// How often a watch without events reports its progress, if its client has asked for that;
  /// 100 ms to a day.
  std::chrono::milliseconds progress_interval{5'000};
  /// `tls` has certificates of any CA instead of the node's, and TLS 1.2 is accepted. Verified
  /// clients have full access while auth is disabled. With `certificate_optional`, `tls.ca_file`
  /// may be empty.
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
  /// As `extra_urls`, but these serve only the health checks, the version and the metrics.
  std::vector<std::string> metrics_urls{};
  /// The scheme of the advertised URL, `http` or `https`. Empty: that of `listen`.
  std::string advertise_scheme{};
  /// Called when changed TLS files are unusable, so that the previous files stay in use. It must
  /// not block.
  std::function<void(const error&)> on_tls_failure{};

  /// `invalid_argument`, naming the option and what is allowed.
  result<void> validate() const;
};

/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class front {
public:
  /// The node has to outlive it, and to stay where it is. Errors: `invalid_argument`;
  /// `address_unusable`; `tls_unusable`.
  static result<front> start(node& local_node, front_options options);

  front(front&&) noexcept;
  front& operator=(front&&) noexcept;
  /// Stops.
  ~front();

  /// `host:port` that it listens on, in numbers.
  const std::string& address() const noexcept;
  /// What it tells clients: `http://host:port`, or `https`.
  const std::string& url() const noexcept;

  /// Ends all connections; what is under way is answered first, for a second at most. Idempotent.
  void stop();

private:
  class state;
  explicit front(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::etcd
