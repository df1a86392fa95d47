// Forwards signals and reaps orphaned processes when the program runs as PID 1 in a container.
#pragma once

namespace quorate::app {

/// Forks if this process is PID 1, and otherwise does nothing. After a fork, only the child
/// returns. The parent forwards termination signals, reaps orphaned processes, and exits with the
/// child's exit code.
///
/// Thread safety: call it before the process has other threads.
void fork_if_pid_1();

} // namespace quorate::app
