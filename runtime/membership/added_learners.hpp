// The nodes that were added with `etcdctl member add --learner`, and that automation therefore must
// not promote. The etcd endpoints record them in the store before they start, so the leader knows
// them before it admits them (docs/adr/0037).
//
// Thread safety: a pure function.
#pragma once

#include "runtime/membership/nodes_config.hpp"

#include <set>
#include <string_view>

namespace quorate::membership {

/// etcd/rpc/announcements.hpp writes this key.
inline constexpr std::string_view added_members_key = "_quorate/1/etcd/members";

/// Returns the learners of `config` that the key's value lists as learners, by id or by peer URL.
/// Ignores invalid lines, and a value that was restored from another cluster.
std::set<node_id> manually_added_learners(const nodes_config& config, std::string_view value);

} // namespace quorate::membership
