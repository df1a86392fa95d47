// Runs a callback when the current thread is about to crash the process.
#pragma once

namespace quorate::platform {

/// While this object lives, `function` is called once if its thread raises a fatal signal (which
/// includes `abort` and a stack overflow) or calls `exit`. The signal then goes to the handler that
/// was installed before, or has its default effect.
///
/// The first object installs signal handlers for the whole process. A handler that the application
/// installs later replaces them.
///
/// Thread safety: create and destroy the object on the same thread.
class crash_hook {
public:
  /// The callback may run in a signal handler, so it must make only async-signal-safe calls.
  using callback = void (*)(void* context) noexcept;

  /// Later objects install no signal handlers, so they only notice `exit`.
  static void disable_signal_handlers() noexcept;

  crash_hook(callback function, void* context);
  crash_hook(const crash_hook&) = delete;
  crash_hook& operator=(const crash_hook&) = delete;
  ~crash_hook();

  void run() const noexcept {
    function_(context_);
  }

private:
  const callback function_;
  void* const context_;
};

} // namespace quorate::platform
