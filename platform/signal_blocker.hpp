// Keeps signals away from the library's own threads.
#pragma once

#include <csignal>

namespace quorate::platform {

/// Blocks signals on this thread for the object's lifetime. Threads started meanwhile inherit the
/// mask permanently, so process-directed signals reach the application's handler or `sigwait`, and
/// never a library thread.
///
/// Fault signals stay unblocked, because a fault would otherwise bypass the application's handler.
/// SIGPROF stays unblocked for profilers.
///
/// Thread safety: create and destroy the object on the same thread.
class signal_blocker {
public:
  signal_blocker();
  signal_blocker(const signal_blocker&) = delete;
  signal_blocker& operator=(const signal_blocker&) = delete;
  ~signal_blocker();

private:
  sigset_t previous_mask_{};
};

} // namespace quorate::platform
