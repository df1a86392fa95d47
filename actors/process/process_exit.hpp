// Stops nodes when the process calls `exit`, before the static objects that they use are destroyed.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <typeinfo>

namespace quorate::actors {

/// `exit` destroys static objects, including the storage engine's, while other threads keep
/// running. Every object that owns threads therefore registers a shutdown function here, which runs
/// first.
///
/// A forked child has none of these threads, and their mutexes stay locked in the child. The
/// child's `exit` therefore runs only the handlers registered after the fork, flushes buffered
/// output, and terminates.
///
/// Thread safety: all methods may be called from any thread.
class process_exit {
public:
  /// How long `exit` waits for the shutdown; a disk or a callback may be stuck.
  static constexpr std::chrono::seconds shutdown_timeout{5};

  /// Registers `shutdown`, which runs on the exiting thread and must not block indefinitely.
  explicit process_exit(std::function<void()> shutdown);
  process_exit(const process_exit&) = delete;
  process_exit& operator=(const process_exit&) = delete;
  /// Unregisters the shutdown function, and waits for it if it is running.
  ~process_exit();

  /// Call after an object of `type` has started and constructed the static objects that it needs.
  /// The first call per type registers an `atexit` handler, so the shutdown functions run before
  /// those static objects are destroyed.
  static void register_atexit_for_type(const std::type_info& type);

  /// Returns whether the process is exiting. User callbacks must not run then, because their state
  /// may already be destroyed.
  static bool is_exiting() noexcept;

  /// Returns whether this process was forked from a process with running nodes. The child can
  /// neither use nor stop its copies of those nodes.
  static bool is_forked_child() noexcept;

private:
  struct shutdown_hook;
  std::shared_ptr<shutdown_hook> hook_;
};

} // namespace quorate::actors
