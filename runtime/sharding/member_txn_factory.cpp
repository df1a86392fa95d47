#include "runtime/sharding/member_txn_factory.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <utility>

namespace quorate::sharding {

using txns::create_revision_equals;
using txns::erase;
using txns::key_absent;
using txns::key_value_query;
using txns::keys_only_query;
using txns::lease_equals;
using txns::put;
using txns::single_block_txn;

kv::txn_step member_txn_factory::make_member_put_step(const member_value& member) const {
  return put(keys_.member_key(process_), to_text(member), lease_);
}

void member_txn_factory::append_report_deletions(kv::txn_block& block) const {
  block.then.push_back(erase(keys_.quota_key(process_)));
  for (const auto& [kind, folder] : health_report_folders)
    block.then.push_back(erase(keys_.health_report_key(kind, process_)));
  if (reports_entities_)
    block.then.push_back(
      erase(keys_.health_report_key(shard_key_kind::troubled_entities, process_)));
  block.then.emplace_back(kv::erase_step{kv::prefix_range(keys_.unreachable_report_key(process_))});
}

kv::txn member_txn_factory::make_join_txn(shard_layout layout, const member_value& member,
                                          bool is_qualified) const {
  std::vector<kv::txn_step> join{make_member_put_step(member),
                                 erase(keys_.successor_key(process_))};
  if (is_qualified)
    join.push_back(put(keys_.qualification_key(process_), std::string{sql_qualification}, lease_));
  join.emplace_back(keys_only_query(kv::single_key(keys_.member_key(process_))));
  std::vector<kv::txn_block> cases{
    {{key_absent(keys_.layout_key())}, {put(keys_.layout_key(), to_text(layout))}, {}}};
  add_join_cases(layout, member, cases);
  if (is_qualified)
    for (const auto level : all_restrictions)
      add_join_cases({layout.count, layout.hash, level}, member, cases);
  for (auto& each : cases)
    each.then.insert(each.then.end(), join.begin(), join.end());
  cases.back().otherwise = {key_value_query(kv::single_key(keys_.layout_key()))};
  return txns::first_match_txn(std::move(cases));
}

/// Adds the conditions under which the member may join with `layout`, and the steps that precede
/// the join. The cases of a restricted layout follow the other cases, so they are reached without
/// other members only if its `restriction_key` exists.
void member_txn_factory::add_join_cases(const shard_layout& layout, const member_value& member,
                                        std::vector<kv::txn_block>& cases) const {
  const auto put_layout = put(keys_.layout_key(), to_text(layout));
  const kv::erase_step no_assignments{kv::prefix_range(keys_.prefix() + "assigned/")};
  const auto is_empty = [](kv::key_range keys) {
    return kv::comparison{std::move(keys), kv::compare_target::created, kv::relation::equal, 0, {}};
  };
  const auto members = keys_.members_range(layout.restricted);
  cases.push_back({{txns::value_equals(keys_.layout_key(), to_text(layout))}, {}, {}});
  cases.push_back({{is_empty(members)}, {put_layout, no_assignments}, {}});
  // A member's value starts with its weight. A draining host has weight 0 too, but owns shards.
  const kv::comparison all_weights_zero{members, kv::compare_target::value, kv::relation::less, 0,
                                        std::string{"1"}};
  // The callers' member keys are deleted, because the oldest member is the coordinator, and would
  // plan with the replaced shard count.
  const auto own_key = kv::single_key(keys_.member_key(process_));
  const kv::erase_step erase_before{{members.from, own_key.from}};
  const kv::erase_step erase_after{{own_key.from + '\0', members.to}};
  if (member.weight > 0)
    cases.push_back({{all_weights_zero, is_empty(kv::prefix_range(keys_.ownership_prefix()))},
                     {put_layout, no_assignments, erase_before, erase_after},
                     {}});
}

kv::txn member_txn_factory::make_register_successor_txn() const {
  auto members = key_value_query(keys_.members_range());
  members.limit = 16;
  kv::txn_block out;
  out.then = {key_value_query(kv::single_key(keys_.layout_key())), members,
              put(keys_.successor_key(process_), {}, lease_)};
  return single_block_txn(std::move(out));
}

kv::txn_block member_txn_factory::make_drain_block(revision joined,
                                                   const member_value& member) const {
  return {{create_revision_equals(keys_.member_key(process_), joined)},
          {make_member_put_step(member)},
          {}};
}

kv::txn member_txn_factory::make_leave_txn() const {
  kv::txn_block out;
  out.conditions = {lease_equals(keys_.member_key(process_), lease_)};
  out.then = {erase(keys_.member_key(process_)), erase(keys_.qualification_key(process_))};
  append_report_deletions(out);
  return single_block_txn(std::move(out));
}

kv::txn member_txn_factory::make_verify_ownership_txn() const {
  kv::txn_block out;
  out.conditions = {lease_equals(keys_.member_key(process_), lease_)};
  out.then = {keys_only_query(kv::single_key(keys_.member_key(process_))),
              keys_only_query(kv::prefix_range(keys_.ownership_prefix()))};
  append_report_deletions(out);
  return single_block_txn(std::move(out));
}

kv::txn_block member_txn_factory::make_claim_block(std::uint32_t number) const {
  const auto held = keys_.ownership_key(number);
  const auto assigned = keys_.assignment_key(process_, number);
  kv::txn_block out;
  if (!mutated(mutant::held_shard_taken))
    out.conditions = {txns::key_exists(assigned), key_absent(held)};
  out.then = {put(held, process_, lease_)};
  out.otherwise = {keys_only_query(kv::single_key(held)),
                   keys_only_query(kv::single_key(assigned))};
  return out;
}

kv::txn_block member_txn_factory::make_release_block(std::uint32_t number, revision token) const {
  const auto held = keys_.ownership_key(number);
  const auto no_assignment = erase(keys_.assignment_key(process_, number));
  kv::txn_block out;
  out.conditions = {token ? create_revision_equals(held, token) : lease_equals(held, lease_)};
  out.then = {erase(held), no_assignment};
  out.otherwise = {no_assignment};
  return out;
}

} // namespace quorate::sharding
