// Keeps a learner from filling the store. All data counts twice against the memory limit while any
// member or learner holds whole snapshots in memory (runtime/machine/memory.hpp).
//
// Thread safety: pure functions. Complexity: O(members) per node.
#pragma once

#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"

#include <cstdint>

namespace quorate::membership {

constexpr bool holds_whole_snapshots(const node_versions& node) noexcept {
  return node.kind != node_kind::durable || node.has_custom_storage;
}

/// Returns whether the data counts twice with the node as a learner, but once with only the
/// members.
bool doubles_memory(const nodes_config& config, node_id node);

/// Returns the `doubled_memory_percent` from which such a node isn't admitted.
constexpr std::uint64_t admission_memory_percent(initiator source) noexcept {
  return source == initiator::operator_ ? 100 : 60;
}

bool has_memory_for_learner(const nodes_config& config, const observations& observed, node_id node,
                            initiator source);

/// Returns whether the learner doubles the count, and either memory is scarce, or the learner has
/// lost its data in a shutdown.
bool should_release_for_memory(const nodes_config& config, const observations& observed,
                               node_id learner);

} // namespace quorate::membership
