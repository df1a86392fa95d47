#include "runtime/client/sharding/member_writes.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <utility>

namespace quorate::sharding {

using txns::attached_to;
using txns::created_at;
using txns::erase;
using txns::in_one_block;
using txns::key_absent;
using txns::put;
using txns::read_keys;
using txns::read_values;

kv::txn_step member_writes::put_member(const member_value& member) const {
  return put(keys_.member(process_), to_text(member), lease_);
}

void member_writes::erase_reports(kv::txn_block& block) const {
  block.then.push_back(erase(keys_.quota(process_)));
  block.then.emplace_back(kv::erase_step{kv::prefix_range(keys_.unreachable(process_))});
}

kv::txn member_writes::join(const shard_layout& layout, const member_value& member) const {
  const auto put_layout = put(keys_.count(), to_text(layout));
  const auto erase_successor = erase(keys_.successor(process_));
  const auto joined = read_keys(kv::single_key(keys_.member(process_)));
  const kv::erase_step no_assignments{kv::prefix_range(keys_.prefix() + "assigned/")};
  const kv::comparison has_no_members{
    kv::prefix_range(keys_.members()), kv::compare_target::created, kv::relation::equal, 0, {}};
  return txns::first_match({
    {{key_absent(keys_.count())}, {put_layout, put_member(member), erase_successor, joined}, {}},
    {{txns::value_equals(keys_.count(), to_text(layout))},
     {put_member(member), erase_successor, joined},
     {}},
    {{has_no_members},
     {put_layout, no_assignments, put_member(member), erase_successor, joined},
     {read_values(kv::single_key(keys_.count()))}},
  });
}

kv::txn member_writes::wait_for_name() const {
  auto members = read_keys(kv::prefix_range(keys_.members()));
  members.limit = 2;
  kv::txn_block out;
  out.then = {read_values(kv::single_key(keys_.count())), members,
              put(keys_.successor(process_), {}, lease_)};
  return in_one_block(std::move(out));
}

kv::txn_block member_writes::drain(revision joined, const member_value& member) const {
  return {{created_at(keys_.member(process_), joined)}, {put_member(member)}, {}};
}

kv::txn member_writes::leave() const {
  kv::txn_block out;
  out.conditions = {attached_to(keys_.member(process_), lease_)};
  out.then = {erase(keys_.member(process_))};
  erase_reports(out);
  return in_one_block(std::move(out));
}

kv::txn member_writes::verify() const {
  kv::txn_block out;
  out.conditions = {attached_to(keys_.member(process_), lease_)};
  out.then = {read_keys(kv::single_key(keys_.member(process_))),
              read_keys(kv::prefix_range(keys_.held()))};
  erase_reports(out);
  return in_one_block(std::move(out));
}

kv::txn_block member_writes::claim(std::uint32_t number) const {
  const auto held = keys_.held(number);
  const auto assigned = keys_.assigned(process_, number);
  kv::txn_block out;
  if (!mutated(mutant::held_shard_taken))
    out.conditions = {txns::key_exists(assigned), key_absent(held)};
  out.then = {put(held, process_, lease_)};
  out.otherwise = {read_keys(kv::single_key(held)), read_keys(kv::single_key(assigned))};
  return out;
}

kv::txn_block member_writes::release(std::uint32_t number, revision token) const {
  const auto held = keys_.held(number);
  const auto no_assignment = erase(keys_.assigned(process_, number));
  kv::txn_block out;
  out.conditions = {token ? created_at(held, token) : attached_to(held, lease_)};
  out.then = {erase(held), no_assignment};
  out.otherwise = {no_assignment};
  return out;
}

} // namespace quorate::sharding
