// Computes shard assignments. Deterministic: the same input gives the same changes.
//
// A process's share is proportional to its weight. Nothing is rebalanced while all processes are
// within one shard of their share, so as few shards as possible move.
//
// Thread safety: functions without shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace quorate::sharding {

/// An index into `plan_input::members`.
using member_index = std::size_t;
inline constexpr member_index no_member = SIZE_MAX;
inline constexpr std::uint64_t no_quota = UINT64_MAX;

struct member_in_plan {
  std::uint64_t weight = 1;        ///< With weight 0, a member gets no shards and releases its own.
  std::uint64_t join_revision = 0; ///< Larger for members that joined later.
  /// Maximum number of shards that the member accepts. All quotas are ignored if honouring them
  /// would leave shards without an owner.
  std::uint64_t shard_quota = no_quota;
};

struct shard_in_plan {
  member_index assigned_to = no_member;
  bool is_owned = false;                ///< True if a process owns the shard or is releasing it.
  std::uint64_t last_move_revision = 0; ///< Larger for a shard that moved later.
  /// A member that recently failed to claim or run this shard. The plan prefers other members.
  member_index avoided_member = no_member;
};

struct plan_input {
  std::vector<member_in_plan> members;
  std::vector<shard_in_plan> shards; ///< Indexed by shard number.
};

struct shard_change {
  std::uint32_t shard_number = 0;
  member_index new_owner = no_member; ///< `no_member` tells the current owner to release the shard.
};

/// Assigns each free shard (not owned, and not assigned to a member with weight) to the member
/// furthest below its share. With `rebalances`, also unassigns shards from members above their
/// share; a later plan assigns them once they are released. O(shards x log(shards) + members x
/// members).
std::vector<shard_change> plan_shards(const plan_input& input, bool rebalances);

} // namespace quorate::sharding
