// Configures and queries an actor system's scheduler, with any CAF version.
#pragma once

#include <caf/fwd.hpp>

#include <cstddef>

namespace quorate::actors {

enum class scheduling {
  threads, ///< CAF's `sharing` policy: in measurements it uses no CPU when idle and wakes quickly.
  manual,  ///< The test coordinator: single-threaded, with virtual time.
};

/// Configures the scheduler. `started`, if not null, is called on each thread that the actor system
/// creates.
void set_scheduler(caf::actor_system_config& config, scheduling mode, std::size_t threads,
                   void (*started)() = nullptr);

std::size_t worker_count(caf::actor_system& system);

/// Returns whether the actor system uses the test scheduler, which must be driven manually.
bool has_manual_scheduler(caf::actor_system& system);
/// Returns whether the socket multiplexer must be driven manually.
bool has_manual_multiplexer(caf::actor_system& system);

} // namespace quorate::actors
