// What all actors of a process share: the handles of its common actors, and its time.
#pragma once

#include "actors/framework/lifetime/live_actors.hpp"
#include "actors/node/witness_slot.hpp"

#include <caf/actor.hpp>
#include <caf/actor_clock.hpp>

#include <chrono>
#include <cstdint>
#include <memory>

namespace quorate::actors {

/// Reads the clock of the actor system, which is virtual in tests.
inline std::uint64_t ms_since(caf::actor_clock::time_point start, const caf::actor_clock& clock) {
  const auto since = std::chrono::duration_cast<std::chrono::milliseconds>(clock.now() - start);
  return static_cast<std::uint64_t>(since.count());
}

/// Thread safety: a plain value. Each actor has its own copy, and drops it when it ends: handles
/// that point at each other would keep all of these actors in memory.
struct process {
  caf::actor hub;
  caf::actor storage; ///< The storage actor for the owner of this copy.
  caf::actor ticker;
  caf::actor subscription;
  live_actors alive; ///< Every actor is added when it is spawned.
  caf::actor_clock::time_point start{};
  std::shared_ptr<witness_slot> witness{}; ///< Null if the process has no network.

  std::uint64_t now_ms(const caf::actor_clock& clock) const {
    return ms_since(start, clock);
  }
};

} // namespace quorate::actors
