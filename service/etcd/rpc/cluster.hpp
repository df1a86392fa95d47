// The RPC service's interface to a cluster. `make_node_backend` builds it from a node; tests build
// it from a local cluster.
//
// Thread safety: plain values. The functions may block, so they run on threads that allow blocking.
#pragma once

#include <quorate/client.hpp>
#include <quorate/membership_client.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {
class node;
} // namespace quorate

namespace quorate::etcd {

class signed_tokens;

/// The default of etcd's `max-request-bytes`.
inline constexpr std::size_t default_request_bytes_max = std::size_t{1'536} << 10;

struct cluster {
  /// RPCs are spread over these clients, because each session allows only 128 writes in flight.
  std::vector<client> clients;
  std::optional<membership_client> membership;
  /// Returns the status of the local node.
  std::function<result<node_status>()> status;
  /// Returns the local node's term without blocking. If unset, the term from the last `status` is
  /// used.
  std::function<term()> current_term;
  /// The URL at which etcd clients reach this endpoint: `http://host:port` or `https://host:port`.
  std::string url;
  /// How often a watch without events reports its progress, if its client has asked for that.
  std::chrono::milliseconds progress_interval{5'000};
  /// Queries another node for its etcd client URL, which is empty if it has no endpoint.
  std::function<result<std::string>(const node_record&)> query_client_url;
  bool peers_use_tls = true; ///< Whether connections between nodes use TLS.
  std::chrono::milliseconds token_ttl{300'000};
  std::shared_ptr<const signed_tokens> jwt_signer; ///< Null if simple tokens are used instead of
                                                   ///< JWTs.
  /// The unit of the time for which RPCs that require a leader tolerate its absence.
  std::chrono::milliseconds election_timeout{1'000};
  std::size_t request_bytes_max = default_request_bytes_max; ///< Of a request that writes.
};

/// Creates the RPC service's backend for a node, and publishes `url` in the node's status for other
/// nodes to read. The node must outlive the result.
cluster make_node_backend(node& from, std::string url);

} // namespace quorate::etcd
