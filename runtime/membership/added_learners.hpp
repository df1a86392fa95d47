// Finds the nodes that were added with `etcdctl member add --learner`, which must not be promoted
// automatically. The etcd API records each such node in the store before the node starts, so the
// leader has the record when it admits the node (docs/internals/adr/0037).
//
// Thread safety: a pure function.
#pragma once

#include "runtime/membership/nodes_config.hpp"

#include <set>
#include <string_view>

namespace quorate::membership {

/// The key that lists the members added through the etcd API. Written by
/// service/etcd/rpc/announcements.hpp.
inline constexpr std::string_view added_members_key = "_quorate/1/etcd/members";

/// Returns the learners of `config` that were added as learners through the etcd API. `value` is
/// the value of `added_members_key`; nodes match by id or peer URL. Ignores invalid lines, and a
/// value that was restored from another cluster.
std::set<node_id> manually_added_learners(const nodes_config& config, std::string_view value);

} // namespace quorate::membership
