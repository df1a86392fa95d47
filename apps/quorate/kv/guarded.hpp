// A command that runs as long as something holds, and the signals by which people end this one.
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

/// SIGTERM, SIGINT and SIGHUP are held back on this thread for as long as it lives, and taken here.
/// The library's own threads never have them. SIGHUP stays ignored if it was ignored at the start,
/// as under `nohup`.
///
/// Thread safety: of the thread that made it.
class termination_signals {
public:
  /// `keeps_all_ignored`: SIGINT and SIGTERM stay ignored, too.
  explicit termination_signals(bool keeps_all_ignored = false);
  termination_signals(const termination_signals&) = delete;
  termination_signals& operator=(const termination_signals&) = delete;
  ~termination_signals();

  struct received_signal {
    int signal = 0;             ///< None came.
    bool from_terminal = false; ///< By a terminal: the processes that were started here have it,
                                ///< too.
  };
  /// Returns at once if a process that was started here ends.
  received_signal wait(std::chrono::milliseconds timeout) const;

private:
  sigset_t blocked_{};
  sigset_t previous_mask_{};
};

struct guarded_command {
  std::vector<std::string> args;
  std::vector<std::pair<std::string, std::string>> environment; ///< Added to this process's.
  std::function<bool()> may_continue; ///< Once it doesn't, the command gets SIGTERM, and SIGKILL
                                      ///< later.
};

/// Where a command's standard streams go; negative: where this process's do.
struct command_streams {
  int stdin_fd = -1;
  int stdout_fd = -1;
  int stderr_fd = -1;
  bool new_process_group = false; ///< Then no terminal's signals reach it, and `kill(-id)` all of
                                  ///< it.
};

/// Returns its process id. It gets SIGTERM when this thread ends, and so if this process is killed.
/// Errors: `invalid_argument` in the system's words, and `errno` has the reason.
result<pid_t> start_guarded(std::vector<std::string> args,
                            const std::vector<std::pair<std::string, std::string>>& environment,
                            const command_streams& streams = {});

/// Runs it to its end, and returns its exit code; 128 and the signal's number if one ended it.
/// Signals that come meanwhile are passed on. It ends with this process, too, whatever ends that.
/// Errors: `invalid_argument` in the system's words, if it can't be started.
result<int> run_guarded(const guarded_command& command, const termination_signals& signals);

} // namespace quorate::app
