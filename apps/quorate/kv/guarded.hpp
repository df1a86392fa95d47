// Runs a child process while a condition holds, and handles termination signals.
#pragma once

#include "quorate/result.hpp"

#include <sys/types.h>

#include <chrono>
#include <csignal>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::app {

/// Blocks SIGTERM, SIGINT and SIGHUP on this thread for the object's lifetime, so that `wait` can
/// receive them. The library's threads always block them. SIGHUP stays ignored if it was ignored at
/// startup, as under `nohup`.
///
/// Thread safety: use only on the thread that created the object.
class termination_signals {
public:
  /// With `keeps_all_ignored`, SIGINT and SIGTERM also stay ignored if they were ignored at
  /// startup.
  explicit termination_signals(bool keeps_all_ignored = false);
  termination_signals(const termination_signals&) = delete;
  termination_signals& operator=(const termination_signals&) = delete;
  ~termination_signals();

  struct received_signal {
    int signal = 0; ///< Zero if no signal arrived.
    /// True if the terminal sent the signal, in which case child processes received it too.
    bool from_terminal = false;
  };
  /// Waits for a termination signal. Returns early, without a signal, if a child process exits.
  received_signal wait(std::chrono::milliseconds timeout) const;

private:
  sigset_t blocked_signals_{};
  sigset_t previous_mask_{};
};

struct supervised_command {
  std::vector<std::string> args;
  std::vector<std::pair<std::string, std::string>> environment; ///< Additional variables.
  /// Once this returns false, the command gets SIGTERM, and later SIGKILL.
  std::function<bool()> may_continue;
};

/// Runs the command to completion, and returns its exit code (128 plus the signal number if it was
/// killed). Forwards termination signals to the command, which also gets SIGTERM if this process
/// dies. Errors: `invalid_argument` if the command can't be started.
result<int> run_supervised_command(const supervised_command& command,
                                   const termination_signals& signals);

} // namespace quorate::app
