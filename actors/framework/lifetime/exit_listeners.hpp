// Callbacks that run when an actor has terminated.
#pragma once

#include <caf/actor.hpp>
#include <caf/error.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>

namespace quorate::actors {

/// A base class of all of quorate's actors. CAF's attached functors and monitors are unsuitable:
/// 0.17 calls them after `on_exit`, but 1.x calls them before, while the actor still holds its disk
/// and port; and 1.1 never frees a monitor in the monitored actor. These listeners run last, after
/// the mailbox is closed, queued requests are rejected, and `on_exit` has released all resources.
///
/// Thread safety: all methods may be called from any thread.
class exit_listeners {
public:
  using listener = std::function<void(const caf::error& reason)>;
  using listener_id = std::uint64_t;

  exit_listeners() = default;
  exit_listeners(const exit_listeners&) = delete;
  exit_listeners& operator=(const exit_listeners&) = delete;

  /// Calls `callback` once: on the thread where the actor terminates, or immediately if the actor
  /// has already terminated.
  listener_id add(listener callback);
  /// Removes a listener, if it is still registered. Doesn't wait for a concurrent call of the
  /// listener.
  void remove(listener_id id);

protected:
  virtual ~exit_listeners() = default; // Virtual, for the `dynamic_cast` in `exit_listeners_of`.

  /// Calls all listeners with the exit reason. Further calls do nothing.
  void notify_exit(const caf::error& reason);

private:
  std::mutex mutex_;
  std::map<listener_id, listener> listeners_;
  listener_id last_id_ = 0;
  bool exited_ = false;
  caf::error exit_reason_;
};

/// Returns the exit listeners of `actor`, which must be one of quorate's actors.
exit_listeners& exit_listeners_of(const caf::actor& actor);

} // namespace quorate::actors
