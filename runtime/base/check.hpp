// Invariant checks that print the relevant state and abort, also in release builds.
#pragma once

#include <sstream>
#include <string>

namespace quorate::base {

/// Prints the failed condition with its source location and state, and aborts.
[[noreturn]] void check_failed(const char* condition, const char* file, int line,
                               const std::string& state) noexcept;

/// A hook that runs before a failed check aborts. The simulator uses it to report the seed.
using check_failure_hook = void (*)(const std::string& text);
void set_check_failure_hook(check_failure_hook hook) noexcept;

/// Joins the arguments with spaces, for the message of a failed check.
template <class... Ts>
std::string format_check_state(const Ts&... parts) {
  std::ostringstream out;
  ((out << parts << ' '), ...);
  return out.str();
}

} // namespace quorate::base

/// Asserts an invariant. Further arguments are printed after the failed condition.
#define QUORATE_CHECK(condition, ...)                                                              \
  ((condition) ? static_cast<void>(0)                                                              \
               : ::quorate::base::check_failed(#condition, __FILE__, __LINE__,                     \
                                               ::quorate::base::format_check_state(__VA_ARGS__)))
