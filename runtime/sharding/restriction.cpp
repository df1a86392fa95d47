#include "runtime/sharding/restriction.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <map>

namespace quorate::sharding {

namespace {

kv::txn_block rewrite_layout(const shard_keys& keys, const std::vector<kv::record>& records,
                             shard_layout initial, restriction level) {
  const auto found = std::ranges::find(records, keys.layout_key(), &kv::record::key);
  const auto stored = found != records.end() ? *found : kv::record{};
  auto layout = parse_layout(stored.value.view()).value_or(initial);
  layout.restricted = level;
  return {{txns::mod_revision_equals(keys.layout_key(), stored.mod_revision)},
          {txns::put(keys.layout_key(), to_text(layout))},
          {}};
}

} // namespace

std::vector<kv::txn_step> restriction_queries(const shard_keys& keys) {
  return {txns::key_value_query(kv::single_key(keys.layout_key())),
          txns::key_value_query(keys.members_range()),
          txns::key_value_query(kv::prefix_range(keys.qualification_key({})))};
}

result<kv::txn_block> restrict_set(const shard_keys& keys, const std::vector<kv::record>& records,
                                   shard_layout initial) {
  std::map<std::string_view, const kv::record*> written;
  for (const auto& record : records)
    written.emplace(record.key, &record);
  revision newest_member{};
  for (const auto& record : records) {
    const auto key = keys.parse(record.key);
    if (!key || key->kind != shard_key_kind::member)
      continue;
    // The join of a qualified process writes both keys.
    const auto qualification = written.find(keys.qualification_key(key->process));
    if (qualification == written.end()
        || qualification->second->mod_revision != record.mod_revision)
      return make_error(errc::precondition_failed,
                        "The process '" + key->process
                          + "' is a host without the database, or is stopping.");
    if (qualification->second->value.view() != sql_qualification)
      return make_error(errc::precondition_failed,
                        "The process '" + key->process
                          + "' uses the set, and runs an earlier release. Upgrade or stop it.");
    newest_member = std::max(newest_member, record.mod_revision);
  }
  auto out = rewrite_layout(keys, records, initial, restriction::sql);
  out.conditions.push_back({keys.members_range(),
                            kv::compare_target::modified,
                            kv::relation::less,
                            newest_member.value + 1,
                            {}});
  // The value sorts after every weight, so a joining host doesn't take the key for a caller's key.
  for (const auto each : all_restrictions)
    out.then.push_back(txns::put(keys.restriction_key(each), "restricted"));
  return out;
}

kv::txn_block lift_restriction(const shard_keys& keys, const std::vector<kv::record>& records,
                               shard_layout initial) {
  auto out = rewrite_layout(keys, records, initial, restriction::none);
  for (const auto each : all_restrictions)
    out.then.push_back(txns::erase(keys.restriction_key(each)));
  return out;
}

} // namespace quorate::sharding
