// Detects etcd's data in a node's data directory. A node would ignore that data, so a migration
// would start empty, and a restore by etcd's tools would have no effect.
#pragma once

#include "quorate/node_options.hpp"
#include "quorate/result.hpp"

namespace quorate::api {

/// Fails with `invalid_argument` if `node.data_dir` has etcd's directory `member`, unless that is
/// left over from before the node's own data. The message ends with a shell command that imports
/// etcd's data for this node. Changes nothing.
result<void> check_no_etcd_data(const node_options& node);

} // namespace quorate::api
