#include "apps/quorate/kv/guarded.hpp"

#include "apps/quorate/kv/child.hpp"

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

} // namespace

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
