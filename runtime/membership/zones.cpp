#include "runtime/membership/zones.hpp"

#include "runtime/membership/node_kinds.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

namespace quorate::membership {

std::size_t count_in_same_zone(const nodes_config& config, const std::set<node_id>& nodes,
                               node_id node) {
  const auto& zone = config.labels_of(node).zone;
  return static_cast<std::size_t>(std::count_if(
    nodes.begin(), nodes.end(), [&](node_id id) { return config.labels_of(id).zone == zone; }));
}

std::vector<node_id> sort_for_promotion(const nodes_config& config, std::vector<node_id> learners,
                                        node_id leaving) {
  auto voters = config.members();
  voters.erase(leaving);
  const auto rank = [&](node_id id) {
    return std::pair{!is_durable(config, id), count_in_same_zone(config, voters, id)};
  };
  for (auto next = learners.begin(); next != learners.end(); ++next) {
    const auto best = std::min_element(next, learners.end(),
                                       [&](node_id a, node_id b) { return rank(a) < rank(b); });
    std::rotate(next, best, best + 1);
    voters.insert(*next);
  }
  return learners;
}

std::vector<node_id> sort_for_demotion(const nodes_config& config, const observations& observed,
                                       std::vector<node_id> voters) {
  auto remaining = config.members();
  const auto rank = [&](node_id id) {
    return std::tuple{observed.is_unresponsive(id), observed.is_live(id) && !observed.is_ready(id),
                      count_in_same_zone(config, remaining, id)};
  };
  for (auto next = voters.begin(); next != voters.end(); ++next) {
    const auto best = std::max_element(next, voters.end(),
                                       [&](node_id a, node_id b) { return rank(a) < rank(b); });
    std::rotate(next, best, best + 1);
    remaining.erase(*next);
  }
  return voters;
}

bool lowers_fullest_zone(const nodes_config& config, node_id leaving, node_id joining) {
  const auto& old_zone = config.labels_of(leaving).zone;
  const auto& new_zone = config.labels_of(joining).zone;
  std::map<std::string_view, std::size_t> counts{{new_zone, 1}}; // Includes `joining`.
  for (const auto id : config.members())
    ++counts[config.labels_of(id).zone];
  const auto in_old_zone = counts[old_zone];
  return old_zone != new_zone && counts.count("") == 0
         && std::all_of(counts.begin(), counts.end(), [&](const auto& other) {
              return other.first == old_zone || other.second < in_old_zone;
            });
}

node_id voter_in_overfull_zone(const nodes_config& config, const observations& observed,
                               node_id candidate) {
  const auto& policy = config.policy();
  const auto& voters = config.members();
  if (config.labels_of(candidate).zone.empty() || policy.replace_after_ms == 0
      || policy.eviction_budget == 0 || voters.size() != policy.target_members
      || count_ready_voters(voters, config, observed) != voters.size())
    return {};
  for (auto id = voters.rbegin(); id != voters.rend(); ++id)
    if (*id != observed.leader() && may_replace_member(config, *id, candidate)
        && lowers_fullest_zone(config, *id, candidate))
      return *id;
  return {};
}

} // namespace quorate::membership
