// Lets user code on a library thread start processes that can be terminated. A process inherits the
// signal mask of its thread, and the library's threads block all signals.
#pragma once

#include <cstdint>

namespace quorate::platform {

/// A subset of SIGHUP, SIGINT, SIGQUIT and SIGTERM.
///
/// Thread safety: immutable. Create and destroy an `unblocker` on the same thread.
class termination_signals {
public:
  /// Returns SIGHUP, SIGINT and SIGTERM, for which `run_application` has a handler.
  static termination_signals handled_by_application();
  static termination_signals accepted_by_this_thread();

  /// Omits the signals that the main thread blocks by now, because a service may prepare its
  /// `sigwait` or `signalfd` after it has started its workers.
  termination_signals accepted_by_main_thread() const;

  /// Unblocks the signals on this thread for the object's lifetime.
  class unblocker {
  public:
    explicit unblocker(termination_signals signals);
    unblocker(const unblocker&) = delete;
    unblocker& operator=(const unblocker&) = delete;
    ~unblocker();

  private:
    const std::uint64_t unblocked_;
  };

private:
  explicit termination_signals(std::uint64_t bits) noexcept : bits_(bits) {
    // nop
  }

  std::uint64_t bits_; ///< The lowest bit stands for signal 1.
};

} // namespace quorate::platform
