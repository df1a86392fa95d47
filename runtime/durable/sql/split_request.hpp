// Divides a request among the servers of a distributed database, and joins their replies.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/export.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>

namespace quorate::durable::sql {

/// Returns the group of a shard, such as its server.
using shard_grouping = std::function<std::uint32_t(std::uint32_t shard)>;

/// The group of a summary, and of a listing that covers all shards.
inline constexpr std::uint32_t all_groups = UINT32_MAX;

/// Returns the shards whose position a request reads or writes.
std::set<std::uint32_t> shards_of(const item_request& request);

/// Returns the part of each group.
QUORATE_EXPORT std::map<std::uint32_t, item_request> split_request(const item_request& whole,
                                                                   const shard_grouping& group_of);

/// Takes the reply to each part. Fails only if the part of `all_groups` has failed.
QUORATE_EXPORT result<item_reply> join_replies(const item_request& whole,
                                               const shard_grouping& group_of,
                                               std::map<std::uint32_t, result<item_reply>> replies);

} // namespace quorate::durable::sql
