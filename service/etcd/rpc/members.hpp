// Converts the cluster's nodes to etcd `Member` messages.
#pragma once

#include "etcd/proto/rpc.pb.h"
#include "service/etcd/rpc/roster.hpp"

#include <quorate/types.hpp>

#include <map>
#include <string>
#include <vector>

namespace quorate::etcd {

namespace pb = ::etcdserverpb;

/// The known etcd client URLs of the nodes.
struct known_client_urls {
  node_id local_id{};
  std::string local_url;
  /// URLs obtained by querying the nodes whose URL is not in the replicated node table.
  std::map<node_id, std::string> queried_urls;
  /// The prefix of peer URLs; etcd tools accept only http and https.
  std::string peer_scheme = "http://";
};

/// Lists voters, learners, spares with an etcd endpoint, and announced members. A node without an
/// endpoint has no client URL; an unstarted member also has no name.
std::vector<pb::Member> to_etcd_members(const roster& members, const known_client_urls& urls);

} // namespace quorate::etcd
