#include "actors/framework/lifetime/exit_listeners.hpp"

#include <caf/actor_cast.hpp>

#include <utility>

namespace quorate::actors {

exit_listeners::listener_id exit_listeners::add(listener callback) {
  {
    const std::lock_guard guard{mutex_};
    if (!exited_) {
      listeners_.emplace(++last_id_, std::move(callback));
      return last_id_;
    }
  }
  callback(exit_reason_);
  return 0;
}

void exit_listeners::remove(listener_id id) {
  const std::lock_guard guard{mutex_};
  listeners_.erase(id);
}

void exit_listeners::notify_exit(const caf::error& reason) {
  std::map<listener_id, listener> listeners;
  {
    const std::lock_guard guard{mutex_};
    if (exited_)
      return;
    exited_ = true;
    exit_reason_ = reason;
    listeners.swap(listeners_);
  }
  for (const auto& [id, callback] : listeners)
    callback(reason);
}

exit_listeners& exit_listeners_of(const caf::actor& actor) {
  return dynamic_cast<exit_listeners&>(*caf::actor_cast<caf::abstract_actor*>(actor));
}

} // namespace quorate::actors
