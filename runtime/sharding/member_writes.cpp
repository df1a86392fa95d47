#include "runtime/sharding/member_writes.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/sharding/comparisons.hpp"

#include <utility>

namespace quorate::sharding {

namespace {

kv::range_query look_at(const std::string& key, bool keys_only) {
  kv::range_query out;
  out.keys = kv::only(key);
  out.keys_only = keys_only;
  return out;
}

} // namespace

kv::txn in_one_block(kv::txn_block block) {
  kv::txn out;
  out.blocks.push_back(std::move(block));
  return out;
}

kv::put_step member_writes::entry(const member_value& as) const {
  return {keys_.member(process_), shared_bytes{to_text(as)}, lease_, false, false, false};
}

kv::txn member_writes::join(std::uint32_t count, const member_value& as) const {
  const shared_bytes count_text{std::to_string(count)};
  const kv::put_step count_entry{keys_.count(), count_text, {}, false, false, false};
  const kv::erase_step no_heir{kv::only(keys_.heir(process_)), false};
  const auto joined = look_at(keys_.member(process_), true);
  const kv::comparison nobody_there{
    kv::prefixed(keys_.members()), kv::compared::created, kv::relation::equal, 0, {}};
  kv::txn out;
  out.blocks.resize(3);
  out.blocks[0].when = {created(keys_.count(), kv::relation::equal, {})};
  out.blocks[0].then = {count_entry, entry(as), no_heir, joined};
  out.blocks[0].otherwise = {kv::block_step{1}};
  out.blocks[1].when = {
    {kv::only(keys_.count()), kv::compared::value, kv::relation::equal, 0, count_text}};
  out.blocks[1].then = {entry(as), no_heir, joined};
  out.blocks[1].otherwise = {kv::block_step{2}};
  out.blocks[2].when = {nobody_there};
  out.blocks[2].then = {count_entry,
                        kv::erase_step{kv::prefixed(keys_.prefix() + "assigned/"), false},
                        entry(as), no_heir, joined};
  out.blocks[2].otherwise = {look_at(keys_.count(), false)};
  return out;
}

kv::txn member_writes::wait_for_name() const {
  kv::txn_block out;
  out.then = {kv::put_step{keys_.heir(process_), {}, lease_, false, false, false}};
  return in_one_block(std::move(out));
}

kv::txn_block member_writes::drain(revision joined, const member_value& as) const {
  kv::txn_block out;
  out.when = {created(keys_.member(process_), kv::relation::equal, joined)};
  out.then = {entry(as)};
  return out;
}

kv::txn member_writes::leave() const {
  kv::txn_block out;
  out.when = {hangs_on(keys_.member(process_), lease_)};
  out.then = {kv::erase_step{kv::only(keys_.member(process_)), false}};
  return in_one_block(std::move(out));
}

kv::txn_block member_writes::claim(std::uint32_t number) const {
  const auto held = keys_.held(number);
  const auto assigned = keys_.assigned(process_, number);
  kv::txn_block out;
  if (!mutated(mutant::held_shard_taken))
    out.when = {created(assigned, kv::relation::unequal, {}),
                created(held, kv::relation::equal, {})};
  out.then = {kv::put_step{held, shared_bytes{process_}, lease_, false, false, false}};
  out.otherwise = {look_at(held, true), look_at(assigned, true)};
  return out;
}

kv::txn_block member_writes::release(std::uint32_t number, revision token) const {
  const auto held = keys_.held(number);
  const kv::erase_step no_assignment{kv::only(keys_.assigned(process_, number)), false};
  kv::txn_block out;
  out.when = {token ? created(held, kv::relation::equal, token) : hangs_on(held, lease_)};
  out.then = {kv::erase_step{kv::only(held), false}, no_assignment};
  out.otherwise = {no_assignment};
  return out;
}

} // namespace quorate::sharding
