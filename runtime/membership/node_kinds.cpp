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

bool kind_may_take_name(const node_record& holder, const register_request& request,
                        bool holder_has_shut_down) {
  const auto kind = request.versions.kind;
  if (kind == holder.versions.kind)
    return true;
  const bool is_replica = holder.state == node_state::member || holder.learner;
  if (holder.versions.kind == node_kind::durable)
    return !has_known_kind(holder.versions) && (kind == node_kind::in_memory || !is_replica);
  // An in-memory replica ends with its process. It may then restart with a data directory.
  const bool has_ended = holder_has_shut_down || holder.address == request.address;
  return !is_replica || (kind == node_kind::durable && has_ended);
}

bool may_be_restarted_worker(const node_record& holder, const register_request& request) {
  return holder.versions.kind == node_kind::worker && request.versions.kind == node_kind::worker
         && holder.address == request.address;
}

bool has_durable_member(const nodes_config& config) {
  return count_durable_members(config) != 0;
}

} // namespace quorate::membership
