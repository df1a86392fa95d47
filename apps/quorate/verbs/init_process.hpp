// The duties of PID 1 in a container.
#pragma once

namespace quorate::app {

/// Does nothing unless this process is PID 1. Else it forks, and returns in the child only. The
/// parent forwards termination signals, reaps orphaned processes, and exits as the child does.
///
/// Thread safety: call it before the process has other threads.
void fork_if_pid_1();

} // namespace quorate::app
