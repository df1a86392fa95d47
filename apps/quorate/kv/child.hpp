// Runs a user's command as a child process.
#pragma once

#include "quorate/result.hpp"

#include <sys/types.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::app {

/// Returns an `invalid_argument` error with the system's description of an `errno` value.
error errno_error(std::string_view message, int number);

/// Returns the descriptor of an in-memory file that contains `bytes`, or -1 with `errno` set.
/// Unlike a pipe, a file can't block this process if the child doesn't read.
int make_memory_file(const std::string& bytes);

/// Converts a wait status to an exit code: 128 plus the signal number if the process was killed.
int exit_code_from_status(int status);

/// The descriptors for a child's standard streams. A negative value inherits the stream.
struct command_streams {
  int stdin_fd = -1;
  int stdout_fd = -1;
  int stderr_fd = -1;
  /// If true, the child gets its own process group. The child then receives no signals from the
  /// terminal, and `kill(-pid)` also reaches its descendants.
  bool new_process_group = false;
};

/// Starts a child process, and returns its pid. The child gets SIGTERM when the calling thread
/// exits, even if this process is killed. Errors: `invalid_argument`, with `errno` set.
result<pid_t> start_supervised_child(
  std::vector<std::string> args,
  const std::vector<std::pair<std::string, std::string>>& environment,
  const command_streams& streams = {});

struct child_command {
  std::string script;                                           ///< Passed to `/bin/sh -c`.
  std::vector<std::pair<std::string, std::string>> environment; ///< Additional variables.
  std::string input;                                            ///< The standard input.
};

/// Runs the command to completion, and returns its exit code (128 plus the signal number if it was
/// killed). Errors: `invalid_argument` if the command can't be started.
result<int> run_child(const child_command& command);

} // namespace quorate::app
