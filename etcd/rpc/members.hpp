// The nodes of a cluster, as etcd's clients see members.
#pragma once

#include "etcd/proto/rpc.pb.h"
#include "etcd/rpc/roster.hpp"

#include <quorate/types.hpp>

#include <map>
#include <string>
#include <vector>

namespace quorate::etcd {

namespace pb = ::etcdserverpb;

/// Where clients reach the endpoints of nodes, as far as that is known.
struct known_urls {
  node_id local_id{};
  std::string local_url;
  std::map<node_id, std::string> queried_urls; ///< For nodes without a replicated URL.
  std::string peer_scheme = "http://";         ///< Programs take no other ones than etcd's.
};

/// The nodes that take part in consensus, the spares that serve clients of etcd, and all that are
/// announced. A node without an endpoint has no client URL, and one that hasn't started has no
/// name either.
std::vector<pb::Member> members_of(const roster& members, const known_urls& urls);

} // namespace quorate::etcd
