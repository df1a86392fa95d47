// The messages of `entity_host_actor`. participant_actor.hpp registers them with CAF.
#pragma once

#include "runtime/sharding/entities/entity_table.hpp"

#include <thread>

namespace quorate::api {

struct entity_input_ready {};

struct passivate_entity {
  sharding::activation_id id{};
};

/// Reports that a closed mailbox returned a message unhandled. If the same thread then reports
/// `entity_terminated`, the mailbox was the entity's own. Otherwise the entity had delegated the
/// message to another actor.
struct message_bounced {
  sharding::activation_id id{};
  calls::started_call_id call{};
  std::thread::id thread;
};

struct entity_terminated {
  sharding::activation_id id{};
  std::thread::id thread;
  bool has_crashed = false; ///< A handler threw, or the actor quit with an error of quorate.
};

} // namespace quorate::api
