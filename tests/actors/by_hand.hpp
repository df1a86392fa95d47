// Test helpers for every CAF version: a scheduler that runs one message at a time, and access to an
// actor's state.
#pragma once

#include <caf/actor_registry.hpp>
#include <caf/actor_system.hpp>
#include <caf/config.hpp>

#if CAF_MAJOR_VERSION < 1
#include <caf/scheduler/test_coordinator.hpp>
#else
#include <caf/detail/test_coordinator.hpp>
#endif

#include <cstddef>

namespace quorate::actors {

#if CAF_MAJOR_VERSION < 1
using scheduler_by_hand = caf::scheduler::test_coordinator;
#else
using scheduler_by_hand = caf::detail::test_coordinator;
#endif

/// Returns the state of a `caf::stateful_actor`.
template <class Actor>
auto& state_of(Actor* actor) {
#if CAF_MAJOR_VERSION < 1
  return actor->state;
#else
  return actor->state();
#endif
}

/// Returns the number of running actors, excluding CAF's internal actors.
inline std::size_t running_actor_count(caf::actor_system& system) {
  return system.registry().running();
}

} // namespace quorate::actors
