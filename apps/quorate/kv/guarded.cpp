#include "apps/quorate/kv/guarded.hpp"

#include "apps/quorate/kv/child.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <ctime>

namespace quorate::app {

namespace {

using clock = std::chrono::steady_clock;

/// How often to check whether the command may continue.
constexpr std::chrono::milliseconds supervision_poll_interval{100};
/// The time between SIGTERM and SIGKILL.
constexpr std::chrono::seconds kill_grace_period{10};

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

// -- signals --------------------------------------------------------------------------------------

termination_signals::termination_signals(bool keeps_all_ignored) {
  // While SIGCHLD is ignored, the system discards the exit codes of children.
  static_cast<void>(std::signal(SIGCHLD, SIG_DFL));
  sigemptyset(&blocked_signals_);
  for (const auto each : {SIGTERM, SIGINT, SIGHUP, SIGCHLD}) {
    struct sigaction inherited {};
    sigaction(each, nullptr, &inherited);
    if (inherited.sa_handler != SIG_IGN || (each != SIGHUP && !keeps_all_ignored))
      sigaddset(&blocked_signals_, each);
  }
  pthread_sigmask(SIG_BLOCK, &blocked_signals_, &previous_mask_);
}

termination_signals::~termination_signals() {
  pthread_sigmask(SIG_SETMASK, &previous_mask_, nullptr);
}

termination_signals::received_signal termination_signals::wait(
  std::chrono::milliseconds timeout) const {
  const auto whole = std::chrono::duration_cast<std::chrono::seconds>(timeout);
  timespec time{};
  time.tv_sec = whole.count();
  time.tv_nsec = std::chrono::nanoseconds{timeout - whole}.count();
  siginfo_t from{};
  const int number = sigtimedwait(&blocked_signals_, &from, &time);
  return number > 0 && number != SIGCHLD ? received_signal{number, from.si_code == SI_KERNEL}
                                         : received_signal{};
}

// -- the command ----------------------------------------------------------------------------------

result<int> run_supervised_command(const supervised_command& command,
                                   const termination_signals& signals) {
  const auto child = start_supervised_child(command.args, command.environment);
  if (!child)
    return child.error();
  bool sent_sigterm = false;
  clock::time_point kill_deadline;
  for (int status = 0;;) {
    const auto exited = waitpid(*child, &status, WNOHANG);
    if (exited == *child)
      return exit_code_from_status(status);
    if (exited < 0 && errno != EINTR)
      return errno_error("the command can't be waited for", errno);
    if (!sent_sigterm && !command.may_continue()) {
      sent_sigterm = true;
      kill_deadline = clock::now() + kill_grace_period;
      kill(*child, SIGTERM);
    } else if (sent_sigterm && clock::now() >= kill_deadline) {
      kill(*child, SIGKILL);
    }
    if (const auto received = signals.wait(supervision_poll_interval);
        received.signal != 0 && !received.from_terminal)
      kill(*child, received.signal);
  }
}

} // namespace quorate::app
