// A command of the user's that runs beside this one.
#pragma once

#include "quorate/result.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::app {

/// `NAME=value` of this process and of `more`, which win.
std::vector<std::string> environment_with(
  const std::vector<std::pair<std::string, std::string>>& overrides);

/// As the system wants them, with a null behind the last.
std::vector<char*> to_argv(std::vector<std::string>& args);

/// `invalid_argument`: that can't be done, in the system's words for the number.
error errno_error(std::string_view message, int number);

/// A file in memory that is read from its beginning: a pipe would wait for a command that doesn't
/// read. Negative: there is none, and `errno` says why.
int make_memory_file(const std::string& bytes);

/// The exit code of a process that has ended so; 128 and the signal's number if one ended it.
int exit_code_from_status(int status);

struct child_command {
  std::string script;                                           ///< For `/bin/sh -c`.
  std::vector<std::pair<std::string, std::string>> environment; ///< Added to that of this process.
  std::string input;                                            ///< Its standard input.
};

/// Runs it to its end, and returns its exit code; 128 and the signal's number if one ended it.
/// Errors: `invalid_argument` in the system's words, if it can't be started.
result<int> run_child(const child_command& command);

} // namespace quorate::app
