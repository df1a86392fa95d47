// An actor system for a service's own actors. Including this header needs no CAF.
#pragma once

#include <quorate/export.hpp>

#include <memory>

namespace caf {
class actor_system;
} // namespace caf

namespace quorate {

/// Starts an actor system whose threads receive no signals, and use no CPU while they are idle. Its
/// destructor waits for all of its actors. `service::application::actor_system` uses this function.
///
/// The threads use Linux's `SCHED_BATCH` policy, which favours throughput when all CPUs are busy.
QUORATE_EXPORT std::shared_ptr<caf::actor_system> make_actor_system();

} // namespace quorate
