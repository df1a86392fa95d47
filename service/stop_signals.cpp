#include "service/stop_signals.hpp"

#include "platform/threads.hpp"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>
#include <thread>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds reaction_timeout{2};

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

/// Fulfills `first_stop` with the name of the first signal that stops the process.
void receive_signals(const sigset_t& taken, const std::weak_ptr<lifecycle>& process,
                     std::promise<const char*>& first_stop) {
  bool is_stopping = false;
  for (int signal = 0;;) {
    if (sigwait(&taken, &signal) != 0)
      continue;
    const auto* name = name_of_signal(signal);
    if (signal == SIGTERM || signal == SIGINT) {
      if (std::exchange(is_stopping, true))
        std::_Exit(128 + signal);
      first_stop.set_value(name);
    } else if (const auto alive = process.lock()) {
      alive->with_services([name](node_service& services) { services.log().signalled(name); });
    }
  }
}

void stop_after_signal(const std::weak_ptr<lifecycle>& process, const char* signal,
                       int (*exit_code_of)(errc)) {
  const auto alive = process.lock();
  if (alive == nullptr) { // The program continues after its service.
    std::this_thread::sleep_for(reaction_timeout);
    std::_Exit(EXIT_SUCCESS);
  }
  std::this_thread::sleep_until(alive->drain(signal));
  alive->request_stop({signal});
  alive->exit_without_reaction(reaction_timeout, exit_code_of);
}

} // namespace

void stop_on_signals(const std::weak_ptr<lifecycle>& process, int (*exit_code_of)(errc)) {
  sigset_t taken;
  sigemptyset(&taken);
  for (const auto each : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2})
    sigaddset(&taken, each);
  pthread_sigmask(SIG_BLOCK, &taken, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  std::promise<const char*> first_stop;
  platform::start_thread("q.shutdown", [process, exit_code_of,
                                        signal = first_stop.get_future()]() mutable {
    stop_after_signal(process, signal.get(), exit_code_of);
  }).detach();
  auto receiver = platform::start_thread(
    "q.signals", [taken, process, first_stop = std::move(first_stop)]() mutable {
      receive_signals(taken, process, first_stop);
    });
  signal_thread = receiver.native_handle();
  signal_process = getpid();
  receiver.detach();
  struct sigaction forward {};
  forward.sa_handler = forward_to_signal_thread;
  forward.sa_flags = SA_RESTART;
  for (const auto each : {SIGTERM, SIGINT, SIGHUP})
    sigaction(each, &forward, nullptr);
}

} // namespace quorate::service
