#include "apps/quorate/kv/child.hpp"

#include "platform/descriptor.hpp"
#include "platform/write_all.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <system_error>

namespace quorate::app {

namespace {

/// Returns this process's environment as `NAME=value` strings, with `overrides` applied.
std::vector<std::string> environment_with_overrides(
  const std::vector<std::pair<std::string, std::string>>& overrides) {
  std::vector<std::string> variables;
  variables.reserve(overrides.size());
  for (const auto& [name, value] : overrides)
    variables.emplace_back(name).append("=").append(value);
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string entry{*each};
    const auto name = entry.substr(0, entry.find('='));
    if (std::none_of(overrides.begin(), overrides.end(),
                     [&](const auto& x) { return x.first == name; }))
      variables.push_back(entry);
  }
  return variables;
}

/// Returns a null-terminated array of pointers to the strings, as `exec` expects.
std::vector<char*> to_argv(std::vector<std::string>& args) {
  std::vector<char*> pointers;
  pointers.reserve(args.size() + 1);
  for (auto& each : args)
    pointers.push_back(each.data());
  pointers.push_back(nullptr);
  return pointers;
}

/// Sets up the forked child and execs the command, using only async-signal-safe calls. Returns an
/// `errno` value on failure.
int exec_child(char* const* args, char* const* environment, const command_streams& streams,
               pid_t parent) {
  const int wanted[] = {streams.stdin_fd, streams.stdout_fd, streams.stderr_fd};
  for (int i = 0; i < 3; ++i)
    if (wanted[i] >= 0 && dup2(wanted[i], i) < 0)
      return errno;
  if (streams.new_process_group)
    static_cast<void>(setpgid(0, 0));
  for (const auto each : {SIGPIPE, SIGTERM}) // The command is stopped with SIGTERM.
    static_cast<void>(std::signal(each, SIG_DFL));
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  if (getppid() != parent) // The parent exited before `prctl` took effect.
    return ESRCH;
  execvpe(args[0], args, environment);
  return errno;
}

} // namespace

error errno_error(std::string_view message, int number) {
  return make_error(errc::invalid_argument,
                    std::string{message} + ": " + std::generic_category().message(number) + '.');
}

int make_memory_file(const std::string& bytes) {
  const int file = ::memfd_create("quorate", MFD_CLOEXEC);
  if (file >= 0 && !platform::write_all(file, bytes)) {
    const int error_number = errno;
    ::close(file);
    errno = error_number;
    return -1;
  }
  if (file >= 0)
    static_cast<void>(::lseek(file, 0, SEEK_SET));
  return file;
}

int exit_code_from_status(int status) {
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

/// The child reports a failed `exec` through a close-on-exec pipe, so end-of-file means success.
result<pid_t> start_supervised_child(
  std::vector<std::string> args,
  const std::vector<std::pair<std::string, std::string>>& environment,
  const command_streams& streams) {
  auto variables = environment_with_overrides(environment);
  const auto argv = to_argv(args);
  const auto variable_pointers = to_argv(variables);
  int pipe_fds[2] = {-1, -1};
  int reason = pipe2(pipe_fds, O_CLOEXEC) == 0 ? 0 : errno;
  const auto parent = getpid();
  const pid_t child = reason == 0 ? fork() : -1;
  if (child == 0) {
    const int failure = exec_child(argv.data(), variable_pointers.data(), streams, parent);
    static_cast<void>(!write(pipe_fds[1], &failure, sizeof failure));
    _exit(127);
  }
  if (child < 0 && reason == 0)
    reason = errno;
  ::close(pipe_fds[1]);
  if (child > 0 && read(pipe_fds[0], &reason, sizeof reason) == static_cast<ssize_t>(sizeof reason))
    waitpid(child, nullptr, 0);
  ::close(pipe_fds[0]);
  if (reason == 0)
    return child;
  auto failure = errno_error("'" + args[0] + "' can't be started", reason);
  errno = reason;
  return failure;
}

result<int> run_child(const child_command& command) {
  const platform::descriptor input{make_memory_file(command.input)};
  if (!input.is_open())
    return errno_error("the command's input can't be created", errno);
  const auto child = start_supervised_child({"/bin/sh", "-c", command.script}, command.environment,
                                            {input.get()});
  if (!child)
    return child.error();
  int status = 0;
  while (::waitpid(*child, &status, 0) < 0)
    if (errno != EINTR)
      return errno_error("the command can't be waited for", errno);
  return exit_code_from_status(status);
}

} // namespace quorate::app
