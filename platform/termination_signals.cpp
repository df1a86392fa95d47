#include "platform/termination_signals.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>

namespace quorate::platform {

namespace {

constexpr std::array terminating_signals{SIGHUP, SIGINT, SIGQUIT, SIGTERM};

constexpr std::uint64_t bit_of_signal(int number) {
  return std::uint64_t{1} << (number - 1);
}

constexpr auto terminating_bits = [] {
  std::uint64_t out = 0;
  for (const int number : terminating_signals)
    out |= bit_of_signal(number);
  return out;
}();

/// Returns all standard signals if the mask is unknown.
std::uint64_t read_main_thread_mask() {
  constexpr std::string_view field = "SigBlk:";
  std::ifstream status{"/proc/self/status"};
  for (std::string line; std::getline(status, line);)
    if (line.compare(0, field.size(), field) == 0)
      return std::strtoull(line.c_str() + field.size(), nullptr, 16);
  return bit_of_signal(32) - 1;
}

/// Recognizes the masks of a thread that is starting a thread or a process. Only the C library can
/// block its internal signal 32, and `signal_blocker` exempts SIGPROF.
bool is_momentary_mask(std::uint64_t mask) {
  const auto blocks = [mask](int number) { return (mask & bit_of_signal(number)) != 0; };
  return blocks(32) || (blocks(SIGVTALRM) && !blocks(SIGPROF) && !blocks(SIGSYS));
}

/// Short jobs share a reading, which costs about as much as such a job.
std::uint64_t blocked_by_main_thread() {
  using clock = std::chrono::steady_clock;
  static std::atomic<std::uint64_t> mask{0};
  static std::atomic<clock::time_point> expiry{clock::time_point::min()};
  if (const auto now = clock::now(); now >= expiry.load()) {
    if (const auto current = read_main_thread_mask(); !is_momentary_mask(current))
      mask = current;
    expiry = now + std::chrono::milliseconds{10};
  }
  return mask;
}

/// Returns the termination signals that this thread blocked before the change.
std::uint64_t change_signal_mask(int operation, std::uint64_t signals) {
  sigset_t changed;
  sigemptyset(&changed);
  for (const int number : terminating_signals)
    if ((signals & bit_of_signal(number)) != 0)
      sigaddset(&changed, number);
  sigset_t previous;
  pthread_sigmask(operation, &changed, &previous);
  std::uint64_t out = 0;
  for (const int number : terminating_signals)
    if (sigismember(&previous, number) == 1)
      out |= bit_of_signal(number);
  return out;
}

} // namespace

termination_signals termination_signals::handled_by_application() {
  return termination_signals{terminating_bits & ~bit_of_signal(SIGQUIT)};
}

termination_signals termination_signals::accepted_by_this_thread() {
  return termination_signals{terminating_bits & ~change_signal_mask(SIG_BLOCK, 0)};
}

termination_signals termination_signals::accepted_by_main_thread() const {
  return termination_signals{bits_ != 0 ? bits_ & ~blocked_by_main_thread() : 0};
}

termination_signals::unblocker::unblocker(termination_signals signals)
  : unblocked_(signals.bits_ != 0 ? signals.bits_ & change_signal_mask(SIG_UNBLOCK, signals.bits_)
                                  : 0) {
  // nop
}

termination_signals::unblocker::~unblocker() {
  if (unblocked_ != 0)
    change_signal_mask(SIG_BLOCK, unblocked_);
}

} // namespace quorate::platform
