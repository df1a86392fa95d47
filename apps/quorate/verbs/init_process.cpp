#include "apps/quorate/verbs/init_process.hpp"

#include "apps/quorate/kv/child.hpp"
#include "apps/quorate/kv/guarded.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>

namespace quorate::app {

void fork_if_pid_1() {
  if (::getpid() != 1)
    return;
  // Block the signals before forking, so that none is missed.
  const termination_signals signals{true};
  const pid_t child = ::fork();
  if (child <= 0) // If the fork fails, this process continues without reaping orphans.
    return;
  for (;;) {
    int status = 0;
    for (pid_t exited = 0; (exited = ::waitpid(-1, &status, WNOHANG)) > 0;)
      if (exited == child)
        std::_Exit(exit_code_from_status(status));
    const auto received = signals.wait(std::chrono::seconds{1});
    if (received.signal != 0 && !received.from_terminal)
      ::kill(child, received.signal);
  }
}

} // namespace quorate::app
