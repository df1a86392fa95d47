// One activation of an entity. The actor is user code, so this class observes from outside whether
// the actor has received, replied to, dropped or never seen a message (ADR 36).
#pragma once

#include "actors/framework/light_actor.hpp"
#include "actors/sharding/entities/context.hpp"
#include "actors/sharding/entities/signals.hpp"

#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace quorate::api {

/// Returns the error for a call whose entity terminated or dropped the request without replying.
error no_entity_reply_error();

/// Thread safety: none; owned by `entity_host_actor`.
class activation {
public:
  /// Spawns the entity's actor. If spawning fails, every later `deliver` fails with that error.
  /// Either way, the host eventually receives `entity_terminated`.
  activation(const entities::spawn_function& spawn, std::string key,
             std::shared_ptr<entity::context> context);
  activation(const activation&) = delete;
  activation& operator=(const activation&) = delete;
  ~activation();

  void deliver(const sharding::entity_commands::deliver& command,
               actors::execution_context* worker);
  void probe_mailbox(calls::started_call_id call, actors::execution_context* worker);
  void stop(stop_reason reason);
  void kill();

  void on_bounced(const message_bounced& bounce) {
    bounced_messages_.push_back(bounce);
  }
  /// Returns the calls that no handler saw before the actor terminated on `thread`.
  std::vector<calls::started_call_id> take_unhandled_calls(std::thread::id thread);

private:
  const std::shared_ptr<entity::context> context_;
  caf::strong_actor_ptr actor_;
  std::unique_ptr<error> spawn_failure_;
  /// Messages that a closed mailbox returned. An entry has an empty thread id if the mailbox was
  /// already closed at delivery.
  std::vector<message_bounced> bounced_messages_;
};

} // namespace quorate::api
