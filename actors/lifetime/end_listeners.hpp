// Who is told that an actor has ended.
#pragma once

#include <caf/actor.hpp>
#include <caf/error.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>

namespace quorate::actors {

/// A part of each of quorate's actors. CAF has functors and monitors for that, too, but 0.17 calls
/// them behind `on_exit` and 1.x before it, while the actor still holds its disk and its port; and
/// the monitors of 1.1 stay in the memory of the actor that was monitored. These are called last:
/// the mailbox is closed then, requests in it are answered, and `on_exit` has given everything
/// back.
///
/// Thread safety: all methods may be called from any thread.
class exit_listeners {
public:
  using listener = std::function<void(const caf::error& reason)>;
  using listener_id = std::uint64_t;

  exit_listeners() = default;
  exit_listeners(const exit_listeners&) = delete;
  exit_listeners& operator=(const exit_listeners&) = delete;

  /// Calls it once, on the thread on which the actor ends, or at once if it has ended already.
  listener_id add(listener callback);
  /// Of one that was called already, too. It may be called just now.
  void remove(listener_id id);

protected:
  virtual ~exit_listeners() = default; // Virtual, so that `ends_of` finds this part.

  /// Idempotent.
  void notify_exit(const caf::error& reason);

private:
  std::mutex mutex_;
  std::map<listener_id, listener> listeners_;
  listener_id last_id_ = 0;
  bool exited_ = false;
  caf::error exit_reason_;
};

/// `which`: one of quorate's own actors.
exit_listeners& exit_listeners_of(const caf::actor& actor);

} // namespace quorate::actors
