// Signal actions, masks, waits and alarms.
#include "simulation/kernel/signals.hpp"

#include "simulation/libc/interpose.hpp"

#include <sys/signalfd.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>

namespace quorate::simulated {

void link_signals() {
  // nop
}

namespace {

/// Whether the test program has ignored or handled SIGPIPE itself, as a static initializer of the
/// service may do. An action that the program inherited must not affect a seed.
std::atomic<bool> program_survives_sigpipe{false};

void observe_real_action(int number, sighandler_t handler) {
  if (number == SIGPIPE)
    program_survives_sigpipe = handler != SIG_DFL;
}

int change_action(int number, const struct sigaction* action, struct sigaction* previous) {
  if (number < 1 || number >= NSIG
      || (action != nullptr && (number == SIGKILL || number == SIGSTOP)))
    return -EINVAL;
  auto& current = os().current_process().actions.at(number);
  const auto replaced = current;
  if (action != nullptr)
    current = *action;
  // A one-time initializer runs in only one of the processes that depend on it.
  if (action != nullptr && !os().threads.running().initializers.empty())
    os().threads.set_action_everywhere(number, *action);
  if (previous != nullptr)
    *previous = replaced;
  return 0;
}

sighandler_t change_handler(decltype(&::signal) real, int number, sighandler_t handler, int flags) {
  if (const system_call call{}) {
    struct sigaction action {};
    action.sa_handler = handler;
    action.sa_flags = flags;
    return with_errno(change_action(number, &action, &action)) == 0 ? action.sa_handler : SIG_ERR;
  }
  observe_real_action(number, handler);
  return real(number, handler);
}

int change_mask(int operation, const sigset_t* signals, sigset_t* previous) {
  auto& blocked = os().threads.running().blocked_signals;
  const auto replaced = blocked;
  if (signals != nullptr && operation == SIG_BLOCK)
    blocked |= to_bits(*signals);
  else if (signals != nullptr && operation == SIG_UNBLOCK)
    blocked &= ~to_bits(*signals);
  else if (signals != nullptr && operation == SIG_SETMASK)
    blocked = to_bits(*signals);
  else if (signals != nullptr)
    return EINVAL;
  if (previous != nullptr)
    *previous = to_set(replaced);
  deliver_signals();
  return 0;
}

int wait_for_signal(const sigset_t* signals, siginfo_t* details, nanos deadline) {
  auto& self = os().threads.running();
  for (int problem = 0;;) {
    if (const int number = take_signal(to_bits(*signals))) {
      if (details != nullptr) {
        *details = {};
        details->si_signo = number;
      }
      return number;
    }
    if (problem != 0)
      return -problem;
    self.awaited_signals = to_bits(*signals);
    if (!os().threads.wait(&self.awaited_signals, deadline))
      problem = EAGAIN;
    else if (was_interrupted())
      problem = EINTR;
    self.awaited_signals = 0;
  }
}

/// Returns an `errno`. Without a `target`, any thread of the calling process may take the signal.
int send_to_own_process(thread* target, int number) {
  if (number <= 0 || number >= NSIG)
    return number == 0 ? 0 : EINVAL;
  if (number == SIGSTOP || number == SIGTSTP || number == SIGTTIN || number == SIGTTOU)
    os().unsupported("stops itself with a signal instead of simulation::pause");
  auto& self = os().threads.running();
  if (target == nullptr && (self.blocked_signals & bit_of(number)) != 0)
    send_signal(os().current_host(), number);
  else
    send_signal(target != nullptr ? *target : self, number);
  return 0;
}

nanos time_until_alarm() {
  const auto due = os().current_process().alarm.first;
  return due >= forever ? 0ns : std::max<nanos>(due - os().threads.now(), 1us);
}

itimerval alarm_setting() {
  return {to_timeval(os().current_process().alarm_interval), to_timeval(time_until_alarm())};
}

void set_alarm_after(nanos delay, nanos interval) {
  set_alarm(delay == 0ns ? forever : os().threads.now() + delay, interval);
}

} // namespace

temporary_mask::temporary_mask(const sigset_t* mask)
  : previous_(os().threads.running().blocked_signals) {
  if (mask != nullptr)
    os().threads.running().blocked_signals = to_bits(*mask);
}

temporary_mask::~temporary_mask() {
  os().threads.running().blocked_signals = previous_;
}

/// The scenario isn't the code under test, so its clients needn't guard against SIGPIPE.
void inherit_signal_actions() {
  struct sigaction ignore {};
  ignore.sa_handler = SIG_IGN;
  os().current_process().actions[SIGPIPE] = ignore;
  if (program_survives_sigpipe)
    os().threads.set_action_everywhere(SIGPIPE, ignore);
}

} // namespace quorate::simulated

using namespace quorate::simulated;

// -- actions and masks ----------------------------------------------------------------------------

QUORATE_INTERPOSE int sigaction(int number, const struct sigaction* action,
                                struct sigaction* previous) noexcept {
  if (const system_call call{})
    return with_errno(change_action(number, action, previous));
  if (action != nullptr)
    observe_real_action(number, action->sa_handler);
  return QUORATE_REAL(sigaction)(number, action, previous);
}

QUORATE_INTERPOSE sighandler_t signal(int number, sighandler_t handler) noexcept {
  return change_handler(QUORATE_REAL(signal), number, handler, SA_RESTART);
}

/// Code that is compiled as strict ISO C calls this variant.
QUORATE_INTERPOSE sighandler_t __sysv_signal(int number, sighandler_t handler) noexcept {
  return change_handler(QUORATE_REAL(__sysv_signal), number, handler,
                        static_cast<int>(SA_RESETHAND | SA_NODEFER));
}

QUORATE_INTERPOSE int pthread_sigmask(int operation, const sigset_t* signals,
                                      sigset_t* previous) noexcept {
  if (const system_call call{})
    return change_mask(operation, signals, previous);
  return QUORATE_REAL(pthread_sigmask)(operation, signals, previous);
}

QUORATE_INTERPOSE int sigprocmask(int operation, const sigset_t* signals,
                                  sigset_t* previous) noexcept {
  if (const system_call call{})
    return with_errno(-change_mask(operation, signals, previous));
  return QUORATE_REAL(sigprocmask)(operation, signals, previous);
}

QUORATE_INTERPOSE int sigpending(sigset_t* signals) noexcept {
  if (const system_call call{}) {
    *signals = to_set(os().threads.running().pending_signals
                      | os().current_process().pending_signals);
    return 0;
  }
  return QUORATE_REAL(sigpending)(signals);
}

// -- waiting --------------------------------------------------------------------------------------

QUORATE_INTERPOSE int sigwait(const sigset_t* signals, int* received) {
  if (const system_call call{}) {
    do
      *received = wait_for_signal(signals, nullptr, forever);
    while (*received < 0);
    return 0;
  }
  return QUORATE_REAL(sigwait)(signals, received);
}

QUORATE_INTERPOSE int sigwaitinfo(const sigset_t* signals, siginfo_t* details) {
  if (const system_call call{})
    return with_errno(wait_for_signal(signals, details, forever));
  return QUORATE_REAL(sigwaitinfo)(signals, details);
}

QUORATE_INTERPOSE int sigtimedwait(const sigset_t* signals, siginfo_t* details,
                                   const timespec* timeout) {
  if (const system_call call{})
    return with_errno(wait_for_signal(signals, details, deadline_after(timeout)));
  return QUORATE_REAL(sigtimedwait)(signals, details, timeout);
}

QUORATE_INTERPOSE int sigsuspend(const sigset_t* signals) {
  if (const system_call call{}) {
    const temporary_mask mask{signals};
    return with_errno(sleep_until(forever));
  }
  return QUORATE_REAL(sigsuspend)(signals);
}

QUORATE_INTERPOSE int signalfd(int descriptor, const sigset_t* signals, int flags) noexcept {
  if (const system_call call{}) {
    if (descriptor == -1) {
      const auto opened = std::make_shared<signal_file>();
      os().current_process().signal_files.push_back(opened);
      descriptor = os().files.open(opened, (flags & SFD_NONBLOCK) != 0);
    }
    const auto reader = os().files.find<signal_file>(descriptor);
    if (reader == nullptr)
      return with_errno(-EINVAL);
    reader->accepted = to_bits(*signals);
    return descriptor;
  }
  return QUORATE_REAL(signalfd)(descriptor, signals, flags);
}

// -- sending --------------------------------------------------------------------------------------

QUORATE_INTERPOSE int raise(int number) noexcept {
  if (const system_call call{})
    return with_errno(-send_to_own_process(&os().threads.running(), number));
  return QUORATE_REAL(raise)(number);
}

QUORATE_INTERPOSE int pthread_kill(pthread_t handle, int number) noexcept {
  if (const system_call call{})
    return send_to_own_process(&thread_of(handle), number);
  return QUORATE_REAL(pthread_kill)(handle, number);
}

QUORATE_INTERPOSE int kill(pid_t process, int number) noexcept {
  if (const system_call call{}) {
    if (process != os().current_process().id)
      os().unsupported("calls kill for another process");
    return with_errno(-send_to_own_process(nullptr, number));
  }
  return QUORATE_REAL(kill)(process, number);
}

QUORATE_INTERPOSE unsigned alarm(unsigned seconds) noexcept {
  if (const system_call call{}) {
    const auto remaining = std::chrono::ceil<std::chrono::seconds>(time_until_alarm());
    set_alarm_after(std::min<nanos>(seconds * 1s, forever), 0ns);
    return remaining.count();
  }
  return QUORATE_REAL(alarm)(seconds);
}

QUORATE_INTERPOSE int setitimer(int timer, const itimerval* setting, itimerval* previous) noexcept {
  if (const system_call call{}) {
    if (timer != ITIMER_REAL)
      os().unsupported("calls setitimer for CPU time");
    const auto replaced = alarm_setting();
    set_alarm_after(to_duration(setting->it_value), to_duration(setting->it_interval));
    if (previous != nullptr)
      *previous = replaced;
    return 0;
  }
  return QUORATE_REAL(setitimer)(timer, setting, previous);
}

QUORATE_INTERPOSE int getitimer(int timer, itimerval* setting) noexcept {
  if (const system_call call; call && timer == ITIMER_REAL) {
    *setting = alarm_setting();
    return 0;
  }
  return QUORATE_REAL(getitimer)(timer, setting);
}
