// Actors that work where the connections are.
#pragma once

#include <caf/actor.hpp>
#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/config.hpp>
#include <caf/io/middleman.hpp>
#include <caf/resumable.hpp>

#include <utility>

namespace quorate::actors {

#if CAF_MAJOR_VERSION < 1
using actor_runner = caf::execution_unit;
using enqueue_result = void;
#else
using actor_runner = caf::scheduler;
using enqueue_result = bool;
#endif

/// Any event-based actor, but run by the thread of CAF's multiplexer instead of a worker, as
/// brokers are: between it and a connection nothing is handed over from thread to thread, which is
/// what a small request costs most (docs/internals/adr/0018).
template <class Actor>
class in_loop final : public Actor {
public:
  using Actor::Actor;
  using Actor::enqueue;

  enqueue_result enqueue(caf::mailbox_element_ptr message, actor_runner*) override {
    return Actor::enqueue(std::move(message), &this->system().middleman().backend());
  }

  /// What CAF's multiplexer runs itself instead of giving it to a worker.
  caf::resumable::subtype_t subtype() const noexcept override {
    return caf::resumable::io_actor;
  }
};

/// `Actor`: an `in_loop`, or a broker.
template <class Actor, class... Arguments>
caf::actor spawn_in_loop(caf::actor_system& system, Arguments&&... arguments) {
  caf::actor_config config{&system.middleman().backend()};
  return system.spawn_class<Actor, caf::no_spawn_options>(config,
                                                          std::forward<Arguments>(arguments)...);
}

} // namespace quorate::actors
