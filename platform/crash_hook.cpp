#include "platform/crash_hook.hpp"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <utility>
#include <vector>

namespace quorate::platform {

namespace {

constexpr std::array fatal_signals{SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT};

struct armed_hook {
  crash_hook::callback function;
  void* context;
};

/// The current thread's crash hook. Uses the initial-exec thread-local storage model, because other
/// models may allocate on first access, which is unsafe in a signal handler.
[[gnu::tls_model("initial-exec")]] thread_local armed_hook current_thread_hook{};

std::array<struct sigaction, NSIG> previous_signal_actions{};

void run_current_thread_hook() {
  if (const auto hook = std::exchange(current_thread_hook, {}); hook.function != nullptr)
    hook.function(hook.context);
}

void on_fatal_signal(int number, siginfo_t* info, void* context) {
  const int saved_errno = errno;
  run_current_thread_hook();
  errno = saved_errno;
  const auto& previous = previous_signal_actions[static_cast<std::size_t>(number)];
  const bool is_handler = previous.sa_handler != SIG_DFL && previous.sa_handler != SIG_IGN;
  const bool is_fault = info->si_code > 0; // The kernel doesn't let a process ignore a fault.
  if (is_handler && (previous.sa_flags & SA_RESETHAND) != 0)
    static_cast<void>(std::signal(number, SIG_DFL));
  if (is_handler && (previous.sa_flags & SA_SIGINFO) != 0) {
    previous.sa_sigaction(number, info, context);
  } else if (is_handler) {
    previous.sa_handler(number);
  } else if (previous.sa_handler == SIG_DFL || is_fault) {
    static_cast<void>(std::signal(number, SIG_DFL));
    static_cast<void>(std::raise(number)); // Delivered when this handler returns.
  }
}

bool install_handlers() {
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const int number : fatal_signals)
    sigaction(number, &action, &previous_signal_actions[static_cast<std::size_t>(number)]);
  return std::atexit(run_current_thread_hook) == 0;
}

/// An alternate signal stack for the current thread, so that the crash handler can run after a
/// stack overflow.
class alternate_stack {
public:
  alternate_stack() {
    constexpr std::size_t stack_bytes = std::size_t{256} << 10;
    stack_t current{};
    if (sigaltstack(nullptr, &current) != 0 || (current.ss_flags & SS_DISABLE) == 0)
      return;
    memory_.resize(stack_bytes);
    current = {};
    current.ss_sp = memory_.data();
    current.ss_size = memory_.size();
    sigaltstack(&current, nullptr);
  }
  alternate_stack(const alternate_stack&) = delete;
  alternate_stack& operator=(const alternate_stack&) = delete;
  ~alternate_stack() {
    stack_t disabled{};
    disabled.ss_flags = SS_DISABLE;
    if (!memory_.empty())
      sigaltstack(&disabled, nullptr);
  }

private:
  std::vector<char> memory_;
};

} // namespace

crash_hook::crash_hook(callback function, void* context) {
  [[maybe_unused]] static const bool is_installed = install_handlers();
  thread_local const alternate_stack stack;
  current_thread_hook = {function, context};
}

crash_hook::~crash_hook() {
  current_thread_hook = {};
}

} // namespace quorate::platform
