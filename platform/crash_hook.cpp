#include "platform/crash_hook.hpp"

#include <pthread.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <memory>
#include <optional>

namespace quorate::platform {

namespace {

constexpr std::array fatal_signals{SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT};

std::atomic<bool> are_signal_handlers_disabled{false};
std::array<struct sigaction, NSIG> previous_signal_actions{};

/// The key of the current thread's hook. A `thread_local` variable may allocate on first access,
/// which is unsafe in a signal handler, and the initial-exec model would make `dlopen` fail.
std::optional<pthread_key_t> hook_key() {
  static const auto key = [] {
    pthread_key_t created{};
    return pthread_key_create(&created, nullptr) == 0 ? std::optional{created} : std::nullopt;
  }();
  return key;
}

const crash_hook* exchange_current_thread_hook(const crash_hook* next) {
  const auto key = hook_key();
  if (!key)
    return nullptr;
  const auto* previous = static_cast<const crash_hook*>(pthread_getspecific(*key));
  pthread_setspecific(*key, next);
  return previous;
}

void run_current_thread_hook() {
  if (const auto* hook = exchange_current_thread_hook(nullptr))
    hook->run();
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

/// Compares process ids, because simulated processes share static objects but not signal actions.
bool install_handlers() {
  static std::atomic<pid_t> installed_in{0};
  if (installed_in.exchange(getpid()) == getpid())
    return true;
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const int number : fatal_signals)
    if (struct sigaction previous{};
        sigaction(number, &action, &previous) == 0 && previous.sa_sigaction != on_fatal_signal)
      previous_signal_actions[static_cast<std::size_t>(number)] = previous;
  return true;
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
    memory_.reset(new char[stack_bytes]); // Uninitialized, so that it isn't resident.
    current = {};
    current.ss_sp = memory_.get();
    current.ss_size = stack_bytes;
    sigaltstack(&current, nullptr);
  }
  alternate_stack(const alternate_stack&) = delete;
  alternate_stack& operator=(const alternate_stack&) = delete;
  ~alternate_stack() {
    stack_t disabled{};
    disabled.ss_flags = SS_DISABLE;
    if (memory_ != nullptr)
      sigaltstack(&disabled, nullptr);
  }

private:
  std::unique_ptr<char[]> memory_;
};

} // namespace

void crash_hook::disable_signal_handlers() noexcept {
  are_signal_handlers_disabled = true;
}

crash_hook::crash_hook(callback function, void* context) : function_(function), context_(context) {
  exchange_current_thread_hook(this); // Creates the key before a signal handler needs it.
  [[maybe_unused]] static const bool has_exit_handler = std::atexit(run_current_thread_hook) == 0;
  if (are_signal_handlers_disabled)
    return;
  [[maybe_unused]] thread_local const bool is_installed = install_handlers();
  thread_local const alternate_stack stack;
}

crash_hook::~crash_hook() {
  exchange_current_thread_hook(nullptr);
}

} // namespace quorate::platform
