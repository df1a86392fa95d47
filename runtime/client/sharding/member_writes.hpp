// What a member of a set of shards writes: each transaction holds only for this member, and only
// under its lease.
//
// Thread safety: none. What it is made of outlives it.
#pragma once

#include "quorate/types.hpp"
#include "messages/txn.hpp"
#include "runtime/client/sharding/keys.hpp"

#include <cstdint>
#include <string>

namespace quorate::sharding {

class member_writes {
public:
  member_writes(const shard_keys& keys, const std::string& process, lease_id lease) noexcept
    : keys_(keys),
      process_(process),
      lease_(lease) {
    // nop
  }

  /// Joins if all agree on the count. Whoever comes when nobody takes part may change it. The last
  /// step of the block that was entered last finds this member, or the count that others have.
  kv::txn join(const shard_layout& layout, const member_value& member) const;
  /// Tells the others that this process waits for its name. Its first steps read the layout and up
  /// to two members.
  kv::txn wait_for_name() const;
  /// From then on it is to get nothing. `as`: without weight.
  kv::txn_block drain(revision joined, const member_value& member) const;
  kv::txn leave() const;
  /// Its first steps read the member's key and the keys of all owned shards. Deletes the member's
  /// `member_reports`, which may be outdated too.
  kv::txn verify() const;

  /// Takes a shard that is assigned to it and free. Else its steps find who holds it, and whether
  /// it is still assigned.
  kv::txn_block claim(std::uint32_t number) const;
  /// `token` zero: whatever hangs on this lease was put there by this process, also if it never got
  /// the answer.
  kv::txn_block release(std::uint32_t number, revision token) const;

private:
  kv::txn_step put_member(const member_value& member) const;
  void erase_reports(kv::txn_block& block) const;

  const shard_keys& keys_;
  const std::string& process_;
  lease_id lease_;
};

} // namespace quorate::sharding
