// Hosts `sharding::entity_table` in the service's actor system, and performs its commands.
#pragma once

#include "actors/framework/actor.hpp"
#include "actors/sharding/entities/activation.hpp"
#include "runtime/sharding/entities/entity_table.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>

namespace quorate::api {

/// Spawns, messages and stops the entities of one shard set. On `actors::dismissed`, passivates the
/// remaining entities and terminates.
class entity_host_actor final : public actors::event_actor {
public:
  entity_host_actor(caf::actor_config& config, sharding::entity_options options,
                    std::shared_ptr<entities::state> set, entities::spawn_function spawn_entity);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  void schedule_step();
  void step_entity_table();
  void perform_command(sharding::activation_id id, sharding::entity_commands::any_command& command);
  std::shared_ptr<const shard_context> context_of(std::uint32_t shard, revision token);

  sharding::entity_table table_;
  std::shared_ptr<entities::state> entity_set_;
  entities::spawn_function spawn_entity_;
  std::optional<calls::entity_input> pending_input_; ///< Set while a step is scheduled.
  std::unordered_map<sharding::activation_id, activation> activations_;
  std::map<std::uint32_t, std::shared_ptr<const shard_context>> shard_contexts_;
  std::uint64_t alarm_due_ms_ = sharding::never;
  bool is_shutting_down_ = false;
};

} // namespace quorate::api
