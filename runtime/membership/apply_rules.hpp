// The rules that decide how a log entry of each feature level is applied.
//
// No leader writes entries below `feature_level_min` any more, but replicas replay them: from their
// own disks, and from a leader whose log still has them. All replicas must reach the same state, so
// these rules never change. The level column of `lifecycle_table` is also such a rule.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/membership.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::membership {

struct apply_rules {
  /// The store has a history. Without one, an overwrite resets the version of a key.
  bool has_history = false;
  /// See `kv::txn_limits`.
  bool allows_large_deletion = false;
  /// The creator of a presence entry is recorded, and other confined users can't change the entry.
  bool has_process_owners = false;
  /// See `kv::txn_limits`.
  bool limits_scanned_keys = false;
  /// A lost voter takes no place from a learner, and only failures spend the eviction budget.
  bool prefers_repair = false;
  /// The policy may also remove an absent outsider whose row is below the cluster's level.
  bool expires_outdated_rows = false;
};

/// Returns the rules for the next entry of a cluster at this level.
constexpr apply_rules rules_at_level(std::uint16_t level) noexcept {
  apply_rules out;
  out.has_history = level >= 3;
  out.allows_large_deletion = level >= 4;
  out.has_process_owners = level >= 5;
  out.limits_scanned_keys = level >= 6;
  out.prefers_repair = level >= 6;
  out.expires_outdated_rows = level >= 6;
  return out;
}

// -- rows that earlier releases have written ------------------------------------------------------

/// Returns the highest level that a build supports, given its reported or recorded versions.
constexpr std::uint16_t supported_feature_level(const node_versions& x) noexcept {
  return std::max(x.format, x.feature_level);
}

/// Returns whether the policy may remove the row of a long-absent outsider. The node must then be
/// able to register again by itself.
constexpr bool may_expire(const node_versions& row, std::uint16_t cluster_level) noexcept {
  return rules_at_level(cluster_level).expires_outdated_rows ? supported_feature_level(row) >= 4
                                                             : row.feature_level >= cluster_level;
}

/// Returns whether the node has reported its kind. Otherwise an in-memory node looks durable.
constexpr bool has_known_kind(const node_versions& row) noexcept {
  return supported_feature_level(row) >= 5;
}

} // namespace quorate::membership
