// Runs a user's command as a child process.
#pragma once

#include "quorate/result.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::app {

/// Returns this process's environment as `NAME=value` strings, with `overrides` applied.
std::vector<std::string> environment_with_overrides(
  const std::vector<std::pair<std::string, std::string>>& overrides);

/// Returns a null-terminated array of pointers to the strings, as `exec` expects.
std::vector<char*> to_argv(std::vector<std::string>& args);

/// Returns an `invalid_argument` error with the system's description of an `errno` value.
error errno_error(std::string_view message, int number);

/// Returns the descriptor of an in-memory file that contains `bytes`, or -1 with `errno` set.
/// Unlike a pipe, a file can't block this process if the child doesn't read.
int make_memory_file(const std::string& bytes);

/// Converts a wait status to an exit code: 128 plus the signal number if the process was killed.
int exit_code_from_status(int status);

struct child_command {
  std::string script;                                           ///< Passed to `/bin/sh -c`.
  std::vector<std::pair<std::string, std::string>> environment; ///< Additional variables.
  std::string input;                                            ///< The standard input.
};

/// Runs the command to completion, and returns its exit code (128 plus the signal number if it was
/// killed). Errors: `invalid_argument` if the command can't be started.
result<int> run_child(const child_command& command);

} // namespace quorate::app
