// Finds jobs by the prefix of their names, and changes a job only if it is still as it was listed.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/keys.hpp"
#include "runtime/queues/transitions.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace quorate::queues {

/// Returns the ascending ranges of the keys whose job names start with `name_prefix`. `kind` is
/// `waiting`, `claim`, `done` or `failed`.
inline std::vector<kv::key_range> name_prefix_ranges(const queue_keys& keys, key_kind kind,
                                                     std::string_view name_prefix) {
  const auto escaped = kv::escape_name(name_prefix);
  if (kind == key_kind::done || kind == key_kind::failed)
    return {kv::prefix_range(kind == key_kind::done ? keys.done_key(name_prefix)
                                                    : keys.failed_key(name_prefix))};
  const bool is_claim = kind == key_kind::claim;
  // Both ranges start with the first of the four digits of a shard's folder.
  const auto first = (is_claim ? keys.claims_range() : keys.jobs_and_schedules_range()).from;
  std::vector<kv::key_range> out;
  out.reserve(shards_per_queue);
  for (std::uint32_t shard = 0; shard < shards_per_queue; ++shard) {
    auto start = first;
    start.append(shard < 10 ? "00" : "0").append(std::to_string(shard));
    out.push_back(kv::prefix_range(start.append(is_claim ? "/" : "/waiting/").append(escaped)));
  }
  return out;
}

/// Like `cancel_job`, if the job's key of this `kind` was last written at `modified`. `kind` is
/// `claim`, `failed`, or `waiting` for a job that must not be running.
inline kv::txn_block cancel_listed_job(const queue_keys& keys, std::string_view name, key_kind kind,
                                       revision modified) {
  auto out = cancel_job(keys, name);
  out.conditions.push_back(mod_revision_equals(kind == key_kind::claim    ? keys.claim_key(name)
                                               : kind == key_kind::failed ? keys.failed_key(name)
                                                                          : keys.waiting_key(name),
                                               modified));
  if (kind == key_kind::waiting)
    out.conditions.push_back(txns::key_absent(keys.claim_key(name)));
  return out;
}

} // namespace quorate::queues
