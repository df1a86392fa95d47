// Runs an external command as the handler of one queue job.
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
  std::vector<std::pair<std::string, std::string>> environment; ///< Additional variables.
  std::string input;                                            ///< The standard input.
  /// Once this returns false, the command's process group gets SIGTERM, and SIGKILL 10 s later.
  std::function<bool()> may_continue;
  std::function<void(std::string_view)> on_stderr; ///< Receives standard error incrementally.
  /// If the command exits with this code, the job fails permanently with `job_rejected`. Zero means
  /// that no exit code has this effect.
  int permanent_failure_exit_code = 0;
  /// Called if the command can't be executed, for a reason that has nothing to do with the job.
  std::function<void(const error&)> on_exec_failure{};
  /// With this exit code, the command refuses the job, and its output is the reason. Zero: none.
  int refusal_exit_code = 0;
};

/// Checks that the program exists and is executable, searching PATH as `execvp` does.
result<void> check_executable(const std::string& program);

/// The maximum size of a job result that a queue stores.
inline constexpr std::size_t job_output_bytes_max = std::size_t{1} << 20;

/// Runs the command, and returns its standard output if it exits with code 0 and wasn't
/// interrupted. A longer output than `job_output_bytes_max` is cut one byte after that limit.
/// Errors: `refused`; `invalid_argument` or `job_rejected`, where the first line of
/// the error message summarizes the failure. The tail of the command's standard error follows,
/// unless the summary already contains all of it.
///
/// Thread safety: may be called from any thread.
result<std::string> run_job_command(const job_command& command);

/// Returns the tail of a command's standard error as one line of at most 1,000 bytes.
std::string stderr_summary(std::string_view errors);

} // namespace quorate::app
