// A command that does one job of a queue.
#pragma once

#include "quorate/result.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::app {

struct job_command {
  std::vector<std::string> args;
  std::vector<std::pair<std::string, std::string>> environment; ///< Added to that of this process.
  std::string input;                                            ///< Its standard input.
  /// Once it mustn't, the command and what it has started get SIGTERM, and SIGKILL 10 s later.
  std::function<bool()> may_continue;
  std::function<void(std::string_view)> on_stderr; ///< Gets its standard error as it comes.
  int permanent_exit_code = 0; ///< This exit code gives the error `job_rejected`; zero: none does.
  /// Called if the command can't be executed, for a reason that has nothing to do with the job.
  std::function<void(const error&)> on_exec_failure{};
};

/// Checks that the program exists and is executable, searching PATH as `execvp` does.
result<void> check_executable(const std::string& program);

/// What a queue records of a job: `queue` takes no more.
inline constexpr std::size_t job_output_max = std::size_t{1} << 20;

/// Runs the command, and returns its output if it exits with code 0 and wasn't interrupted. Errors:
/// `invalid_argument` or `job_rejected`. The first line of the message summarizes the failure; if
/// that line doesn't show all of the command's standard error, the end of that stream follows.
///
/// Thread safety: may be called from any thread.
result<std::string> run_job_command(const job_command& command);

/// The end of what a command has written to standard error, in one line of up to 1,000 bytes.
std::string stderr_summary(std::string_view errors);

} // namespace quorate::app
