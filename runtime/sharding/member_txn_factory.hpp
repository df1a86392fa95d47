// Builds the transactions of one member of a shard set, for its current lease.
//
// Thread safety: not thread-safe. The constructor's arguments must outlive the object.
#pragma once

#include "quorate/types.hpp"
#include "messages/txn.hpp"
#include "runtime/sharding/keys.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::sharding {

class member_txn_factory {
public:
  /// Only a member that `reports_entities` has the permission to delete that report.
  member_txn_factory(const shard_keys& keys, const std::string& process, lease_id lease,
                     bool reports_entities) noexcept
    : keys_(keys),
      process_(process),
      lease_(lease),
      reports_entities_(reports_entities) {
    // nop
  }

  /// Returns a transaction that joins the set if `layout` matches the stored layout. If the set has
  /// no members, it replaces the stored layout and joins. A host does the same if all members are
  /// callers (weight 0), and removes them from the set. Its last executed step reads this
  /// member's key on success, and the stored layout otherwise.
  /// Only a qualified process joins a restricted set, which stays restricted.
  kv::txn make_join_txn(shard_layout layout, const member_value& member, bool is_qualified) const;
  /// Returns a transaction that registers this process as the successor of the process that still
  /// holds its name. Its first two steps read the layout and the first few members.
  kv::txn make_register_successor_txn() const;
  /// Publishes that the member accepts no more shards. `member` must have weight 0.
  kv::txn_block make_drain_block(revision joined, const member_value& member) const;
  kv::txn make_leave_txn() const;
  /// Returns a transaction that reads this member's key and all ownership keys, for comparison with
  /// the local state. It also deletes this member's fault reports, which may be outdated.
  kv::txn make_verify_ownership_txn() const;

  /// Claims a shard if it is free and assigned to this member. Otherwise reads its owner and its
  /// assignment.
  kv::txn_block make_claim_block(std::uint32_t number) const;
  /// Releases a shard. With a zero `token`, deletes the key if it is attached to this lease, which
  /// covers a claim whose reply was lost.
  kv::txn_block make_release_block(std::uint32_t number, revision token) const;

private:
  kv::txn_step make_member_put_step(const member_value& member) const;
  void add_join_cases(const shard_layout& layout, const member_value& member,
                      std::vector<kv::txn_block>& cases) const;
  void append_report_deletions(kv::txn_block& block) const;

  const shard_keys& keys_;
  const std::string& process_;
  lease_id lease_;
  bool reports_entities_;
};

} // namespace quorate::sharding
