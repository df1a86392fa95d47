#include "runtime/membership/node_kinds.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::membership {

namespace {

std::uint32_t count_durable_members(const nodes_config& config) {
  return static_cast<std::uint32_t>(
    std::count_if(config.members().begin(), config.members().end(),
                  [&](node_id member) { return is_durable(config, member); }));
}

} // namespace

bool is_durable(const nodes_config& config, node_id node) {
  const auto* row = config.find(node);
  return row != nullptr
         && (row->versions.kind == node_kind::durable || mutated(mutant::diskless_node_takes_vote));
}

bool may_replace_member(const nodes_config& config, node_id member, node_id learner) {
  return is_durable(config, learner) || !is_durable(config, member);
}

bool may_fill_voter_vacancy(const nodes_config& config, node_id learner) {
  return is_durable(config, learner)
         || count_durable_members(config) <= config.policy().target_members / 2;
}

bool has_durable_member(const nodes_config& config) {
  return count_durable_members(config) != 0;
}

} // namespace quorate::membership
