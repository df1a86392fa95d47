// Lets an actor monitor the termination of other actors.
#pragma once

#include "actors/framework/lifetime/exit_listeners.hpp"
#include "actors/framework/signals.hpp"

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>

#include <functional>
#include <unordered_map>

namespace quorate::actors {

/// All monitoring goes through this class. A listener in the monitored actor keeps the monitoring
/// actor's memory allocated, even after termination, so the destructor removes all listeners. The
/// owning actor holds this object as a member, and includes this handler in every behavior:
///
///   [this](actor_ended& x) { monitors_.handle_exit(x); },
///
/// Thread safety: none; use only from the owner's message handlers.
class monitors {
public:
  using handler = std::function<void(const caf::error& reason)>;

  explicit monitors(caf::local_actor& owner);
  monitors(const monitors&) = delete;
  monitors& operator=(const monitors&) = delete;
  ~monitors();

  /// Calls `on_exit` once when `target` terminates, or if it already has. Replaces an earlier
  /// handler for the same actor.
  void add(const caf::actor& target, handler on_exit);
  void remove(caf::actor_id target);

  void handle_exit(const actor_ended& event);

private:
  struct monitored_actor {
    caf::actor_addr target;
    exit_listeners::listener_id listener = 0;
    handler on_exit;
  };

  static void stop_listening(const monitored_actor& x);

  caf::local_actor& owner_;
  std::unordered_map<caf::actor_id, monitored_actor> monitored_actors_;
};

} // namespace quorate::actors
