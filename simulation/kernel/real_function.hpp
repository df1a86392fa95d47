// Access to the C library's own versions of the functions that simulation/libc replaces.
#pragma once

#include <dlfcn.h>

#include <atomic>
#include <string_view>

/// The address of the real symbol with the name `text`.
#define QUORATE_REAL_SYMBOL(text)                                                                  \
  ([] {                                                                                            \
    struct symbol {                                                                                \
      static const char* name() {                                                                  \
        return text;                                                                               \
      }                                                                                            \
    };                                                                                             \
    return ::quorate::simulated::real_symbol<symbol>::address();                                   \
  }())

/// The C library's own version of `function`.
#define QUORATE_REAL(function)                                                                     \
  reinterpret_cast<decltype(&::function)>(QUORATE_REAL_SYMBOL(#function))

namespace quorate::simulated {

inline void* find_real_symbol(const char* name) noexcept {
#ifdef __x86_64__
  // Before glibc 2.36, `dlsym` returns the obsolete version of these functions.
  if (std::string_view{name}.rfind("pthread_cond_", 0) == 0)
    if (auto* current = ::dlvsym(RTLD_NEXT, name, "GLIBC_2.3.2"))
      return current;
#endif
  return ::dlsym(RTLD_NEXT, name);
}

/// Resolved at program start, because `dlsym` isn't safe in a signal handler; or on first use, if
/// that is earlier. A function-local static would call the functions that are being replaced.
template <class Symbol>
class real_symbol {
public:
  static void* address() noexcept {
    static_cast<void>(&resolved_at_start_);
    auto* known = address_.load(std::memory_order_relaxed);
    return known != nullptr ? known : resolve();
  }

private:
  static void* resolve() noexcept {
    return address_ = find_real_symbol(Symbol::name());
  }

  static inline std::atomic<void*> address_{nullptr};
  static inline void* const resolved_at_start_ = resolve();
};

} // namespace quorate::simulated
