// The state that an entity's actor shares with its host.
#pragma once

#include "quorate/entities.hpp"
#include "actors/framework/mail.hpp"
#include "actors/sharding/calls/shard_set_calls.hpp"
#include "actors/sharding/entities/encoding.hpp"
#include "actors/sharding/participant_actor.hpp"

#include <caf/actor_addr.hpp>

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace quorate {

namespace api {

/// The immutable state that the entities of one shard have in common.
struct shard_context {
  shard owned_shard;
  std::weak_ptr<entities::state> entity_set;
  std::shared_ptr<shard_set_calls> transport;
  std::shared_ptr<const entity_messages::state> message_types;
  caf::actor_addr host_actor;
};

/// Sends a message to the `entity_host_actor`, unless that actor has terminated.
template <class Message>
void notify_host(const caf::actor_addr& host, Message message) {
  if (const auto alive = caf::actor_cast<caf::actor>(host))
    actors::anon_send(alive, std::move(message));
}

} // namespace api

/// The per-activation state of an entity.
class entity::context {
public:
  context(std::shared_ptr<const api::shard_context> shared, sharding::activation_id activation)
    : shard_state(std::move(shared)),
      id(activation) {
    // nop
  }

  const std::shared_ptr<const api::shard_context> shard_state;
  const sharding::activation_id id;
  std::atomic<quorate::stop_reason> reason{quorate::stop_reason::none};
  std::atomic<std::uint32_t> call_depth{0}; ///< The depth of the latest delivered message.
};

namespace api {

/// Registers `actor` as an entity. A null context unregisters it.
void set_entity_context(const caf::strong_actor_ptr& actor,
                        std::shared_ptr<const entity::context> context);
/// Returns the actor's entity context, or null if the actor isn't an entity.
std::shared_ptr<const entity::context> entity_context_of(const caf::strong_actor_ptr& actor);

} // namespace api
} // namespace quorate
