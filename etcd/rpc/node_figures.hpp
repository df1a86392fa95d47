// What etcd says of a member, from the status of a node.
#pragma once

#include <quorate/status.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// 0: it has no such counter.
inline std::uint64_t counter_value(const node_status& status, std::string_view name) {
  const auto found = std::find_if(status.counters.begin(), status.counters.end(),
                                  [&](const counter& each) { return each.name == name; });
  return found != status.counters.end() ? found->value : 0;
}

/// Whether writes are refused because disk or memory is full: the alarm NOSPACE.
inline bool is_full(const node_status& status) {
  return status.room != disk_room::enough || memory_taken(status) >= 1;
}

/// With the history in memory, as etcd's grows until it is compacted. Never zero, which clients
/// take for an answer that lacks it.
inline std::uint64_t database_bytes(const node_status& status) {
  return std::max<std::uint64_t>(
    counter_value(status, "memory_bytes") + counter_value(status, "kv_history_bytes"), 1);
}

/// A node without a log isn't told who leads, but it says when it finds nobody.
inline bool knows_of_leader(const node_status& x) {
  return x.leader
         || (!x.has_log && x.cluster && x.halted.code == errc::none
             && waits_for(x).code == errc::none);
}

inline bool is_learner(const node_status& status) {
  return status.position.find("voter") == std::string::npos;
}

} // namespace quorate::etcd
