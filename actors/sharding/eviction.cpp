// Evicts a process from a shard set, or readmits it. An eviction is a key in the store, which makes
// the set's coordinator move the process's shards away.
#include "quorate/shards.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

bool has_other_eligible_member(const shard_set& set, const std::string& process) {
  return std::any_of(set.members.begin(), set.members.end(), [&](const shard_member& other) {
    return other.process != process && other.weight > 0
           && std::count(set.evicted.begin(), set.evicted.end(), other.process) == 0;
  });
}

} // namespace

result<void> evict_process(client store, const std::string& name, const std::string& process,
                           bool force) {
  const sharding::shard_keys keys{name};
  const auto member = store.range(only(keys.member_key(process)));
  if (!member)
    return member.error();
  if (member->entries.empty())
    return make_error(errc::key_absent, "The shard set has no member of that name.");
  const auto sets = list_shards(store, name);
  if (!sets)
    return sets.error();
  if (!force && (sets->empty() || !has_other_eligible_member(sets->front(), process)))
    return make_error(errc::precondition_failed, "No other process could take over the shards.");
  if (const auto written = store.put(keys.eviction_key(process), ""); !written)
    return written.error();
  if (!force)
    return {};
  const auto revoked = store.revoke(member->entries.front().lease);
  return revoked || revoked.error().code == errc::lease_unknown ? result<void>{} : revoked.error();
}

result<void> readmit_process(client store, const std::string& name, const std::string& process) {
  const auto erased = store.erase(
    erase_request{only(sharding::shard_keys{name}.eviction_key(process))});
  if (!erased)
    return erased.error();
  if (erased->count == 0)
    return make_error(errc::key_absent, "No process of that name is evicted from the shard set.");
  return {};
}

} // namespace quorate
