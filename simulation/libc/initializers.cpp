// One-time initializers: `pthread_once`, and the guards of function-local static objects. All
// processes share their state, so the next process repeats an initializer that a crash interrupted.
#include "simulation/libc/interpose.hpp"

#include <cxxabi.h>

#include <set>

namespace quorate::simulated {

void link_initializers() {
  // nop
}

namespace {

/// An initializer counts as a lock, so that the scheduler doesn't delay it.
void begin_initializer(std::function<void()> abandon) {
  auto& self = os().threads.running();
  self.initializers.push_back(std::move(abandon));
  ++self.locks_held;
}

void end_initializer() {
  if (const system_call call{}) {
    auto& self = os().threads.running();
    self.initializers.pop_back();
    self.locks_held = std::max(self.locks_held - 1, 0);
  }
}

/// The flags whose initializer is running.
std::set<const void*>& entered_flags() {
  static std::set<const void*> flags;
  return flags;
}

void leave_once(const pthread_once_t* once) {
  entered_flags().erase(once);
  os().threads.wake(once);
}

/// Admits one thread at a time to the real `pthread_once`, which would block in the real kernel.
class once_guard {
public:
  explicit once_guard(pthread_once_t* once) : once_(once) {
    if (const system_call call{}) {
      while (!entered_flags().insert(once).second)
        os().threads.wait(once);
      begin_initializer([once] {
        *once = PTHREAD_ONCE_INIT;
        leave_once(once);
      });
    }
  }
  once_guard(const once_guard&) = delete;
  once_guard& operator=(const once_guard&) = delete;
  ~once_guard() {
    end_initializer();
    if (const system_call call{})
      leave_once(once_);
  }

private:
  const pthread_once_t* once_;
};

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

QUORATE_INTERPOSE int pthread_once(pthread_once_t* once, void (*initialize)()) {
  const once_guard guard{once};
  return QUORATE_REAL(pthread_once)(once, initialize);
}

namespace __cxxabiv1 {

/// The real function waits on a futex, which is simulated.
QUORATE_INTERPOSE int __cxa_guard_acquire(__guard* guard) {
  auto* real = QUORATE_REAL_SYMBOL("__cxa_guard_acquire");
  const int must_initialize = reinterpret_cast<decltype(&__cxa_guard_acquire)>(real)(guard);
  if (const system_call call; call && must_initialize != 0)
    begin_initializer([guard] {
      __cxa_guard_abort(guard);
      os().threads.wake(guard);
    });
  return must_initialize;
}

QUORATE_INTERPOSE void __cxa_guard_release(__guard* guard) noexcept {
  end_initializer();
  auto* real = QUORATE_REAL_SYMBOL("__cxa_guard_release");
  reinterpret_cast<decltype(&__cxa_guard_release)>(real)(guard);
}

QUORATE_INTERPOSE void __cxa_guard_abort(__guard* guard) noexcept {
  end_initializer();
  auto* real = QUORATE_REAL_SYMBOL("__cxa_guard_abort");
  reinterpret_cast<decltype(&__cxa_guard_abort)>(real)(guard);
}

} // namespace __cxxabiv1
