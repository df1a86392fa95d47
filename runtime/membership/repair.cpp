#include "runtime/membership/repair.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>

namespace quorate::membership {

std::size_t replica_capacity(const nodes_config& config) {
  const auto& members = config.members();
  const auto lost = config.rules().prefers_repair
                      ? std::count_if(members.begin(), members.end(),
                                      [&](node_id id) { return config.find(id)->lost; })
                      : 0;
  return config.policy().target_members + config.policy().warm_spares
         + static_cast<std::size_t>(lost);
}

bool has_room_for_learner(const nodes_config& config) {
  return config.members().size() + config.learners().size() < replica_capacity(config);
}

bool spends_eviction_budget(const nodes_config& config, node_id member, node_id learner) {
  if (!config.rules().prefers_repair)
    return true;
  return !config.find(member)->lost
         && (!lowers_fullest_zone(config, member, learner)
             || mutated(mutant::rebalancing_spends_budget));
}

} // namespace quorate::membership
