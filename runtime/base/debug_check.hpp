// Assertions that run only in checked builds, such as the tests and the simulator.
//
// Include this only from source files of the runtime and from tests, as explained in mutants.hpp.
#pragma once

#include "runtime/base/check.hpp"

#include <cstddef>

namespace quorate::base {

#ifdef QUORATE_CHECKED
constexpr bool has_debug_checks = true;
#else
constexpr bool has_debug_checks = false;
#endif

/// Returns whether to assert the invariants of a structure with this many elements. Such a scan
/// follows every event, so it would make a test with a large structure take quadratic time.
constexpr bool should_scan_invariants(std::size_t elements) noexcept {
  constexpr std::size_t elements_max = 64;
  return has_debug_checks && elements <= elements_max;
}

} // namespace quorate::base

/// Like `QUORATE_CHECK` in a checked build. Other builds don't evaluate the arguments.
#define QUORATE_DEBUG_CHECK(condition, ...)                                                        \
  QUORATE_CHECK(!::quorate::base::has_debug_checks || (condition), __VA_ARGS__)
