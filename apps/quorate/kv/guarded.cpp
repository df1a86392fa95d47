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

/// How often it is looked whether the command may go on.
constexpr std::chrono::milliseconds look_every{100};
/// For a command to end in order.
constexpr std::chrono::seconds time_to_end{10};

/// Between `fork` and `exec` only what a signal handler may do. Returns where it failed.
int become(char* const* words, char* const* environment, const command_streams& streams,
           pid_t parent) {
  const int wanted[] = {streams.in, streams.out, streams.err};
  for (int i = 0; i < 3; ++i)
    if (wanted[i] >= 0 && dup2(wanted[i], i) < 0)
      return errno;
  if (streams.own_group)
    static_cast<void>(setpgid(0, 0));
  for (const auto each : {SIGPIPE, SIGTERM}) // SIGTERM is how the command is told to stop.
    static_cast<void>(std::signal(each, SIG_DFL));
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  if (getppid() != parent) // It ended before it could be followed.
    return ESRCH;
  execvpe(words[0], words, environment);
  return errno;
}

} // namespace

/// The other end of the pipe closes when the command has begun.
result<pid_t> start_guarded(std::vector<std::string> words,
                            const std::vector<std::pair<std::string, std::string>>& environment,
                            const command_streams& streams) {
  auto variables = environment_with(environment);
  const auto word_pointers = pointers_to(words);
  const auto variable_pointers = pointers_to(variables);
  int ends[2] = {-1, -1};
  int reason = pipe2(ends, O_CLOEXEC) == 0 ? 0 : errno;
  const auto parent = getpid();
  const pid_t child = reason == 0 ? fork() : -1;
  if (child == 0) {
    const int failure = become(word_pointers.data(), variable_pointers.data(), streams, parent);
    static_cast<void>(!write(ends[1], &failure, sizeof failure));
    _exit(127);
  }
  if (child < 0 && reason == 0)
    reason = errno;
  ::close(ends[1]);
  if (child > 0 && read(ends[0], &reason, sizeof reason) == static_cast<ssize_t>(sizeof reason))
    waitpid(child, nullptr, 0);
  ::close(ends[0]);
  if (reason == 0)
    return child;
  auto failure = system_refuses("'" + words[0] + "' can't be started", reason);
  errno = reason;
  return failure;
}

// -- signals --------------------------------------------------------------------------------------

held_endings::held_endings(bool keeps_all_ignored) {
  // While SIGCHLD is ignored, the system discards the exit codes of children.
  static_cast<void>(std::signal(SIGCHLD, SIG_DFL));
  sigemptyset(&taken_);
  for (const auto each : {SIGTERM, SIGINT, SIGHUP, SIGCHLD}) {
    struct sigaction inherited {};
    sigaction(each, nullptr, &inherited);
    if (inherited.sa_handler != SIG_IGN || (each != SIGHUP && !keeps_all_ignored))
      sigaddset(&taken_, each);
  }
  pthread_sigmask(SIG_BLOCK, &taken_, &before_);
}

held_endings::~held_endings() {
  pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

held_endings::ending held_endings::wait(std::chrono::milliseconds at_most) const {
  const auto whole = std::chrono::duration_cast<std::chrono::seconds>(at_most);
  timespec time{};
  time.tv_sec = whole.count();
  time.tv_nsec = std::chrono::nanoseconds{at_most - whole}.count();
  siginfo_t from{};
  const int which = sigtimedwait(&taken_, &from, &time);
  return which > 0 && which != SIGCHLD ? ending{which, from.si_code == SI_KERNEL} : ending{};
}

// -- the command ----------------------------------------------------------------------------------

result<int> run_guarded(const guarded_command& command, const held_endings& endings) {
  const auto child = start_guarded(command.words, command.environment);
  if (!child)
    return child.error();
  bool told = false;
  clock::time_point killed_at;
  for (int status = 0;;) {
    const auto ended = waitpid(*child, &status, WNOHANG);
    if (ended == *child)
      return code_of_ended(status);
    if (ended < 0 && errno != EINTR)
      return system_refuses("the command can't be waited for", errno);
    if (!told && !command.holds()) {
      told = true;
      killed_at = clock::now() + time_to_end;
      kill(*child, SIGTERM);
    } else if (told && clock::now() >= killed_at) {
      kill(*child, SIGKILL);
    }
    if (const auto came = endings.wait(look_every); came.signal != 0 && !came.sent_to_all)
      kill(*child, came.signal);
  }
}

} // namespace quorate::app
