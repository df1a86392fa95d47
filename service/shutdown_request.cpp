#include "service/shutdown_request.hpp"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <csignal>
#include <cstdlib>
#include <mutex>
#include <thread>
#include <utility>

namespace quorate::service {

struct shutdown_request::state {
  std::mutex mutex;
  std::condition_variable changed;
  std::optional<reason> stop_signal;
  std::optional<reason> cause;
  bool is_acknowledged = false; ///< A waiting thread has picked up the request.
  std::function<void(const char*)> reload_handler;
  std::function<std::chrono::milliseconds(const reason&)> stop_handler;

  /// Guards `fallback_handler`. Once the handler has started, the mutex stays locked until the
  /// process exits.
  std::mutex fallback_mutex;
  std::function<int(const reason&)> fallback_handler;

  std::optional<reason> acknowledge() {
    is_acknowledged = cause.has_value();
    changed.notify_all();
    return cause;
  }

  bool is_acknowledged_within(std::chrono::milliseconds timeout) {
    std::unique_lock guard{mutex};
    return changed.wait_for(guard, timeout, [this] { return is_acknowledged; });
  }

  void request(reason x) {
    const std::lock_guard guard{mutex};
    if (!cause)
      cause = std::move(x);
    changed.notify_all();
  }

  /// Returns false for the second such signal.
  bool record_stop_signal(reason trigger) {
    const std::lock_guard guard{mutex};
    changed.notify_all();
    return !std::exchange(stop_signal, std::move(trigger));
  }

  reason await_stop_signal() {
    std::unique_lock guard{mutex};
    changed.wait(guard, [this] { return stop_signal.has_value(); });
    return *stop_signal;
  }

  std::chrono::milliseconds notify_stop(const reason& trigger) {
    const std::lock_guard guard{mutex};
    return stop_handler ? stop_handler(trigger) : std::chrono::milliseconds{0};
  }

  void run_fallback_and_exit() {
    const std::lock_guard taken{fallback_mutex};
    std::_Exit(fallback_handler ? fallback_handler(*cause) : EXIT_SUCCESS);
  }

  void notify_reload(const char* signal_name) {
    const std::lock_guard guard{mutex};
    if (reload_handler)
      reload_handler(signal_name);
  }
};

namespace {

/// If no thread picks up a signal within this time, the main thread is presumed blocked on DNS.
constexpr std::chrono::seconds acknowledge_timeout{2};

const char* name_of_signal(int number) {
  switch (number) {
  case SIGINT:
    return "SIGINT";
  case SIGHUP:
    return "SIGHUP";
  case SIGUSR1:
    return "SIGUSR1";
  case SIGUSR2:
    return "SIGUSR2";
  default:
    return "SIGTERM";
  }
}

std::atomic<pthread_t> signal_thread{};
std::atomic<pid_t> signal_process{0};

/// Runs on a thread that has unblocked the signal for its child processes.
void forward_to_signal_thread(int number) {
  if (getpid() == signal_process) {
    pthread_kill(signal_thread, number);
  } else { // In a forked child.
    static_cast<void>(std::signal(number, SIG_DFL));
    static_cast<void>(std::raise(number));
  }
}

} // namespace

shutdown_request::shutdown_request(source origin)
  : source_(origin),
    state_(std::make_shared<state>()) {
  if (!owns_process())
    return;
  sigset_t taken;
  sigemptyset(&taken);
  for (const auto each : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2})
    sigaddset(&taken, each);
  pthread_sigmask(SIG_BLOCK, &taken, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  std::thread receiver{[taken, shared = state_] {
    for (int signal = 0;;) {
      if (sigwait(&taken, &signal) != 0)
        continue;
      if (signal != SIGTERM && signal != SIGINT)
        shared->notify_reload(name_of_signal(signal));
      else if (!shared->record_stop_signal({name_of_signal(signal), errc::none}))
        std::_Exit(128 + signal);
    }
  }};
  signal_thread = receiver.native_handle();
  signal_process = getpid();
  receiver.detach();
  struct sigaction forward {};
  forward.sa_handler = forward_to_signal_thread;
  forward.sa_flags = SA_RESTART;
  for (const auto each : {SIGTERM, SIGINT, SIGHUP})
    sigaction(each, &forward, nullptr);
  std::thread{[shared = state_] {
    const auto trigger = shared->await_stop_signal();
    std::this_thread::sleep_for(shared->notify_stop(trigger));
    shared->request(trigger);
    if (!shared->is_acknowledged_within(acknowledge_timeout))
      shared->run_fallback_and_exit();
  }}.detach();
}

shutdown_request::reason shutdown_request::wait() {
  std::unique_lock guard{state_->mutex};
  state_->changed.wait(guard, [this] { return state_->cause.has_value(); });
  return *state_->acknowledge();
}

std::optional<shutdown_request::reason> shutdown_request::wait_for(
  std::chrono::milliseconds timeout) {
  std::unique_lock guard{state_->mutex};
  state_->changed.wait_for(guard, timeout, [this] { return state_->cause.has_value(); });
  return state_->acknowledge();
}

std::chrono::milliseconds shutdown_request::announce(const reason& trigger) {
  return state_->notify_stop(trigger);
}

void shutdown_request::request(reason trigger) {
  state_->request(std::move(trigger));
}

void shutdown_request::notify_halted(const error& trigger) {
  state_->request({"halted", trigger.code});
}

void shutdown_request::set_fallback_handler(std::function<int(const reason& trigger)> f) {
  const std::lock_guard guard{state_->fallback_mutex};
  state_->fallback_handler = std::move(f);
}

void shutdown_request::on_stop_signal(
  std::function<std::chrono::milliseconds(const reason& trigger)> f) {
  const std::lock_guard guard{state_->mutex};
  state_->stop_handler = std::move(f);
}

void shutdown_request::on_reload_signal(std::function<void(const char* signal_name)> f) {
  const std::lock_guard guard{state_->mutex};
  state_->reload_handler = std::move(f);
}

} // namespace quorate::service
