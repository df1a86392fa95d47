#include "simulation/kernel/signals.hpp"

#include "simulation/kernel/kernel.hpp"
#include "simulation/kernel/real_function.hpp"

#include <cstring>

namespace quorate::simulated {

namespace {

constexpr signal_bits crash_signals = bit_of(SIGSEGV) | bit_of(SIGBUS) | bit_of(SIGFPE)
                                      | bit_of(SIGILL) | bit_of(SIGTRAP) | bit_of(SIGSYS)
                                      | bit_of(SIGABRT);
constexpr signal_bits ignored_by_default = bit_of(SIGCHLD) | bit_of(SIGCONT) | bit_of(SIGURG)
                                           | bit_of(SIGWINCH);

bool has_handler(const process_state& process, int number) {
  const auto handler = process.actions.at(number).sa_handler;
  return handler != SIG_DFL && handler != SIG_IGN;
}

bool kills_on_delivery(const process_state& process, int number) {
  return process.actions.at(number).sa_handler == SIG_DFL
         && (bit_of(number) & ignored_by_default) == 0;
}

/// Prefers a thread in `sigwait`, and then the oldest thread. Returns null if all threads block
/// the signal.
thread* find_receiver(const host& target, int number) {
  auto* waiter = os().threads.find([&](const thread& x) {
    return x.owner == &target && x.is_alive() && (x.awaited_signals & bit_of(number)) != 0;
  });
  return waiter != nullptr ? waiter : os().threads.find([&](const thread& x) {
    return x.owner == &target && x.is_alive() && (x.blocked_signals & bit_of(number)) == 0;
  });
}

/// Returns whether an interrupted call restarts.
bool run_handler(siginfo_t& details, void* context) {
  auto& self = os().threads.running();
  auto& process = *self.owner->process;
  const int number = details.si_signo;
  const auto action = process.actions.at(number);
  if ((action.sa_flags & SA_RESETHAND) != 0)
    process.actions.at(number) = {};
  const auto previous_mask = self.blocked_signals;
  self.blocked_signals |= to_bits(action.sa_mask)
                          | ((action.sa_flags & SA_NODEFER) != 0 ? 0 : bit_of(number));
  const bool is_crash = (bit_of(number) & crash_signals) != 0;
  if (is_crash)
    process.fatal_signal = number;
  system_call::run_user_code([&] {
    if ((action.sa_flags & SA_SIGINFO) != 0)
      action.sa_sigaction(number, &details, context);
    else
      action.sa_handler(number);
  });
  if (is_crash)
    process.fatal_signal = 0;
  self.blocked_signals = previous_mask;
  return (action.sa_flags & SA_RESTART) != 0;
}

/// A handler that returns has repaired the cause, and the instruction is repeated; but `abort`
/// never returns.
void on_real_crash(int number, siginfo_t* details, void* context) {
  const system_call call;
  if (call && has_handler(os().current_process(), number)
      && (os().threads.running().blocked_signals & bit_of(number)) == 0) {
    run_handler(*details, context);
    deliver_signals();
    if (number != SIGABRT)
      return;
  }
  os().kill_process(number);
}

void arm_alarm(host& target, nanos due) {
  target.process->alarm = os().threads.call_at(due, [&target, due] {
    const auto interval = target.process->alarm_interval;
    arm_alarm(target, interval == 0ns ? forever : due + interval);
    send_signal(target, SIGALRM);
  });
}

} // namespace

signal_bits to_bits(const sigset_t& set) {
  signal_bits bits = 0;
  std::memcpy(&bits, &set, sizeof bits);
  return bits & ~(bit_of(SIGKILL) | bit_of(SIGSTOP));
}

sigset_t to_set(signal_bits bits) {
  sigset_t set{};
  std::memcpy(&set, &bits, sizeof bits);
  return set;
}

bool is_lethal(const host& target, int number) {
  const auto* receiver = find_receiver(target, number);
  return receiver != nullptr && (receiver->awaited_signals & bit_of(number)) == 0
         && kills_on_delivery(*target.process, number);
}

void send_signal(host& target, int number) {
  if (auto* receiver = find_receiver(target, number)) {
    receiver->pending_signals |= bit_of(number);
    return os().threads.interrupt(*receiver);
  }
  target.process->pending_signals |= bit_of(number);
  for (const auto& reader : target.process->signal_files)
    if (const auto open = reader.lock())
      open->notify();
}

void send_signal(thread& target, int number) {
  target.pending_signals |= bit_of(number);
  if (&target == &os().threads.running())
    deliver_signals();
  else
    os().threads.interrupt(target);
}

int take_signal(signal_bits accepted) {
  auto& self = os().threads.running();
  for (auto* pending : {&self.pending_signals, &self.owner->process->pending_signals})
    if (const auto found = *pending & accepted; found != 0) {
      const int number = __builtin_ctzll(found) + 1;
      *pending &= ~bit_of(number);
      return number;
    }
  return 0;
}

interruption deliver_signals() {
  auto outcome = interruption::none;
  while (const int number = take_signal(deliverable_signals(os().threads.running()))) {
    if (kills_on_delivery(os().current_process(), number))
      os().kill_process(number);
    if (!has_handler(os().current_process(), number))
      continue;
    siginfo_t details{};
    details.si_signo = number;
    ucontext_t context{};
    const bool restarts = run_handler(details, &context);
    outcome = std::max(outcome, restarts ? interruption::restartable : interruption::final);
  }
  return outcome;
}

void set_alarm(nanos due, nanos interval) {
  os().threads.cancel(os().current_process().alarm);
  os().current_process().alarm_interval = interval;
  arm_alarm(os().current_host(), due);
}

void catch_real_crashes() {
  struct sigaction action {};
  action.sa_sigaction = on_real_crash;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
  for (int number = 1; number < NSIG; ++number)
    if ((bit_of(number) & crash_signals) != 0)
      QUORATE_REAL(sigaction)(number, &action, nullptr);
}

} // namespace quorate::simulated
