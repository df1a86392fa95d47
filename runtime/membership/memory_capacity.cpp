#include "runtime/membership/memory_capacity.hpp"

#include "runtime/membership/node_kinds.hpp"

#include <algorithm>

namespace quorate::membership {

bool doubles_memory(const nodes_config& config, node_id node) {
  const auto needs_copy = [&config](node_id id) {
    const auto* row = config.find(id);
    return row != nullptr && row->versions.kind != node_kind::worker
           && holds_whole_snapshots(row->versions);
  };
  return needs_copy(node)
         && std::none_of(config.members().begin(), config.members().end(), needs_copy);
}

bool has_memory_for_learner(const nodes_config& config, const observations& observed, node_id node,
                            initiator source) {
  return observed.doubled_memory_percent() < admission_memory_percent(source)
         || !doubles_memory(config, node);
}

bool should_release_for_memory(const nodes_config& config, const observations& observed,
                               node_id learner) {
  // The distance to `admission_memory_percent` prevents repeated transfers of the data.
  constexpr std::uint64_t release_memory_percent = 75;
  return doubles_memory(config, learner)
         && (observed.doubled_memory_percent() >= release_memory_percent
             || (!is_durable(config, learner) && observed.has_shut_down(learner)));
}

} // namespace quorate::membership
