// Whose end an actor waits for.
#pragma once

#include "actors/lifetime/end_listeners.hpp"
#include "actors/signals.hpp"

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>

#include <functional>
#include <unordered_map>

namespace quorate::actors {

/// The one way in which actors monitor others. Whoever is monitored keeps a listener, and with it
/// the memory of the one that monitors, also when that has ended. So the monitors end with their
/// owner, of which this is a member, and whose behaviors all have
///
///   [this](actor_ended& x) { monitors_.tell(x); },
///
/// Thread safety: none; the owner's turns only.
class monitors {
public:
  using handler = std::function<void(const caf::error& reason)>;

  explicit monitors(caf::local_actor& owner);
  monitors(const monitors&) = delete;
  monitors& operator=(const monitors&) = delete;
  ~monitors();

  /// Calls `ended` once, when that actor has ended, also if it had already. Of two for one actor,
  /// the newer counts.
  void add(const caf::actor& target, handler on_exit);
  void remove(caf::actor_id target);

  void tell(const actor_ended& event);

private:
  struct monitored {
    caf::actor_addr target;
    exit_listeners::listener_id listener = 0;
    handler on_exit;
  };

  static void stop_listening(const monitored& x);

  caf::local_actor& owner_;
  std::unordered_map<caf::actor_id, monitored> monitored_;
};

} // namespace quorate::actors
