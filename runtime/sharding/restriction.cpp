#include "runtime/sharding/restriction.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <map>

namespace quorate::sharding {

namespace {

kv::txn_block rewrite_layout(const shard_keys& keys, const std::vector<kv::record>& records,
                             restriction level) {
  for (const auto& record : records)
    if (auto layout = record.key == keys.layout_key() ? parse_layout(record.value.view())
                                                      : std::nullopt) {
      layout->restricted = level;
      return {{txns::mod_revision_equals(record.key, record.mod_revision)},
              {txns::put(record.key, to_text(*layout))},
              {}};
    }
  return {};
}

} // namespace

std::vector<kv::txn_step> restriction_queries(const shard_keys& keys) {
  return {txns::key_value_query(kv::single_key(keys.layout_key())),
          txns::keys_only_query(keys.members_range()),
          txns::key_value_query(kv::prefix_range(keys.qualification_key({})))};
}

result<kv::txn_block> restrict_set(const shard_keys& keys, const std::vector<kv::record>& records,
                                   restriction level) {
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
    newest_member = std::max(newest_member, record.mod_revision);
  }
  auto out = rewrite_layout(keys, records, level);
  if (out.then.empty())
    return make_error(errc::precondition_failed, "The set has no readable shard count.");
  out.conditions.push_back({keys.members_range(),
                            kv::compare_target::modified,
                            kv::relation::less,
                            newest_member.value + 1,
                            {}});
  // The value sorts after every weight, so a joining host doesn't take the key for a caller's key.
  for (const auto each : {restriction::database, restriction::evicted_reminders})
    if (each <= level && !mutated(mutant::database_plain_host_joins))
      out.then.push_back(txns::put(keys.restriction_key(each), "restricted"));
  return out;
}

kv::txn_block lift_restriction(const shard_keys& keys, const std::vector<kv::record>& records) {
  auto out = rewrite_layout(keys, records, restriction::none);
  for (const auto each : {restriction::database, restriction::evicted_reminders})
    out.then.push_back(txns::erase(keys.restriction_key(each)));
  return out;
}

} // namespace quorate::sharding
