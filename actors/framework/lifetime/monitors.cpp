#include "actors/framework/lifetime/monitors.hpp"

#include "actors/framework/mail.hpp"

#include <caf/local_actor.hpp>

#include <utility>

namespace quorate::actors {

monitors::monitors(caf::local_actor& owner) : owner_(owner) {
  // nop
}

monitors::~monitors() {
  for (const auto& [id, x] : monitored_actors_)
    stop_listening(x);
}

void monitors::add(const caf::actor& target, handler on_exit) {
  auto& entry = monitored_actors_[target.id()];
  entry.on_exit = std::move(on_exit);
  if (entry.target)
    return;
  entry.target = target.address();
  entry.listener = exit_listeners_of(target).add(
    [owner = owner_.address(), id = target.id()](const caf::error& reason) {
      actors::anon_send(caf::actor_cast<caf::actor>(owner), actor_ended{id, reason});
    });
}

void monitors::remove(caf::actor_id target) {
  const auto found = monitored_actors_.find(target);
  if (found == monitored_actors_.end())
    return;
  stop_listening(found->second);
  monitored_actors_.erase(found);
}

void monitors::handle_exit(const actor_ended& event) {
  const auto found = monitored_actors_.find(event.id);
  if (found == monitored_actors_.end())
    return; // The monitor was removed in the meantime.
  const auto on_exit = std::move(found->second.on_exit);
  monitored_actors_.erase(found);
  on_exit(event.why);
}

void monitors::stop_listening(const monitored_actor& x) {
  if (const auto target = caf::actor_cast<caf::actor>(x.target))
    exit_listeners_of(target).remove(x.listener);
}

} // namespace quorate::actors
