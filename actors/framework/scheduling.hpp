// How the threads of an actor system are set and asked for, which each version of CAF names in its
// own way.
#pragma once

#include <caf/fwd.hpp>

#include <cstddef>

namespace quorate::actors {

enum class scheduling {
  threads, ///< CAF's `sharing`: measured to be idle when idle, and quick to wake.
  manual,  ///< The test coordinator: single-threaded, with virtual time.
};

/// `started`: called on each thread that the actor system makes, or null.
void set_scheduler(caf::actor_system_config& config, scheduling mode, std::size_t threads,
                   void (*started)() = nullptr);

std::size_t worker_count(caf::actor_system& system);

/// Whether somebody has to call the actor system for anything to happen.
bool has_manual_scheduler(caf::actor_system& system);
/// The same of its sockets.
bool has_manual_multiplexer(caf::actor_system& system);

} // namespace quorate::actors
