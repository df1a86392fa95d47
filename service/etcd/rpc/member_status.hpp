// Derives etcd's member status fields from a node's status.
#pragma once

#include <quorate/internal/node_health.hpp>
#include <quorate/status.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// Returns the named counter, or 0 if it does not exist.
inline std::uint64_t counter_value(const node_status& status, std::string_view name) {
  const auto found = std::find_if(status.counters.begin(), status.counters.end(),
                                  [&](const counter& each) { return each.name == name; });
  return found != status.counters.end() ? found->value : 0;
}

/// Returns whether writes are refused because disk or memory is full, which etcd reports as the
/// NOSPACE alarm.
inline bool is_out_of_space(const node_status& status) {
  return status.room != disk_room::enough || memory_taken(status) >= 1;
}

/// Returns the database size including in-memory history, because etcd's size also grows until
/// compaction. Never zero, which clients treat as a missing field.
inline std::uint64_t database_bytes(const node_status& status) {
  return std::max<std::uint64_t>(
    counter_value(status, "memory_bytes") + counter_value(status, "kv_history_bytes"), 1);
}

/// Returns whether the node has a leader. A node without a log never learns the leader's id, so it
/// is assumed to have a leader unless it reports a problem.
inline bool knows_of_leader(const node_status& x) {
  return x.leader
         || (!x.has_log && x.cluster && x.halted.code == errc::none
             && x.waits_for.code == errc::none);
}

inline bool is_learner(const node_status& status) {
  return status.position.find("voter") == std::string::npos;
}

} // namespace quorate::etcd
