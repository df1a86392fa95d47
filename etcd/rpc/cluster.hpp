// What etcd's calls need of a cluster. `cluster_of` takes it from a node; tests take it from a
// local cluster.
//
// Thread safety: plain values. The functions may block, so they are called on threads that may
// wait.
#pragma once

#include <quorate/client.hpp>
#include <quorate/membership_client.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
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

struct cluster {
  /// Each has a session of its own with 128 writes at a time, so calls are dealt out to them.
  std::vector<client> clients;
  std::optional<membership_client> membership;
  /// Of the node that the endpoint belongs to.
  std::function<result<node_status>()> status;
  /// That node's term, without blocking. Empty: it is known from the last `status` only.
  std::function<term()> current_term;
  /// Where etcd's clients reach this endpoint: `http://host:port`, or `https`.
  std::string url;
  /// How often a watch without events reports its progress, if its client has asked for that.
  std::chrono::milliseconds progress_interval{5'000};
  /// Asks another node where clients reach its endpoint; empty: it has none.
  std::function<result<std::string>(const node_record&)> url_of;
  bool has_tls = true; ///< Between the nodes.
  std::chrono::milliseconds token_ttl{300'000};
  std::shared_ptr<const signed_tokens> signer; ///< Null: tokens are simple ones.
};

/// Also publishes the URL in the node's status, from which other nodes learn it. The node has to
/// outlive the cluster.
cluster cluster_of(node& from, std::string url);

} // namespace quorate::etcd
