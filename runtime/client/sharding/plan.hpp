// Which process should have which shard. Pure: the same picture gives the same changes.
//
// A process's part is as large as its weight among all. Whoever is within one shard of its part
// keeps what it has, so as few shards move as possible.
//
// Thread safety: functions without shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace quorate::sharding {

/// The place of a process in `shard_picture::members`.
using member_index = std::size_t;
inline constexpr member_index no_member = SIZE_MAX;
inline constexpr std::uint64_t no_quota = UINT64_MAX;

struct member_in_plan {
  std::uint64_t weight = 1;    ///< 0: it gets nothing, and gives back what it has.
  std::uint64_t joined_at = 0; ///< Larger for whoever joined later.
  /// The most shards that the process accepts. Ignored if the quotas leave shards without an owner.
  std::uint64_t quota = no_quota;
};

struct shard_in_plan {
  member_index assigned_to = no_member;
  bool held = false;                       ///< Some process has it, or hasn't given it back yet.
  std::uint64_t moved_at = 0;              ///< Larger for a shard that moved later.
  member_index avoided_member = no_member; ///< Has just failed to take it: others come first.
};

struct plan_input {
  std::vector<member_in_plan> members;
  std::vector<shard_in_plan> shards; ///< By number.
};

struct shard_change {
  std::uint32_t number = 0;
  member_index new_owner = no_member; ///< Nobody: its present owner gives it back.
};

/// Gives every free shard, which nobody holds and no process with a weight is to have, to the
/// process that lacks most. With `rebalances`, also takes shards from whoever has too many; they
/// are given away once they are free. O(shards x log(shards) + members x members).
std::vector<shard_change> plan_shards(const plan_input& input, bool rebalances);

} // namespace quorate::sharding
