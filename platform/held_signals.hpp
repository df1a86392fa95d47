// Keeps signals away from the library's own threads.
#pragma once

#include <csignal>

namespace quorate::platform {

/// Blocks signals on this thread for as long as it lives. A thread that is started meanwhile
/// inherits that for good, so a signal that is sent to the process reaches the service's own
/// handler or `sigwait`, and never a thread of the library.
///
/// Signals that a thread raises by its own faults stay unblocked, or it would die without the
/// service's handler. So does the one that profilers use.
///
/// Thread safety: none; it lives and dies on one thread.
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
