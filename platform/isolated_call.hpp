// Calls a function in a forked child process, so that the caller survives any failure of the
// function and learns how far it got.
//
// Thread safety: the child has only the calling thread, so the function must not need a lock that
// another thread may hold.
#pragma once

#include "quorate/result.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <type_traits>

namespace quorate::platform {

struct call_outcome {
  enum class kind : std::uint8_t {
    returned,
    exception,
    out_of_memory,
    aborted,
    crashed,
    killed,
    timeout
  };
  kind ending = kind::returned;
  std::string detail; ///< A human-readable clause; empty if the function returned.
};

/// The untyped form of `call_isolated`.
result<call_outcome> call_isolated(void* progress, std::size_t progress_bytes,
                                   const std::function<void(void*)>& function);

/// Calls `function` with a shared copy of `progress`, waits for the child, and copies the last
/// state back. The child writes no core file, and is the kernel's first choice when memory runs
/// out. Errors: `overloaded` if no child can be started.
template <class Progress, class Function>
result<call_outcome> call_isolated(Progress& progress, Function function) {
  static_assert(std::is_trivially_copyable_v<Progress>);
  return call_isolated(&progress, sizeof(Progress),
                       [&function](void* shared) { function(*static_cast<Progress*>(shared)); });
}

/// Only for the child: ends the call with `timeout` after this much further processor time.
/// Replaces an earlier limit; zero removes the limit.
void limit_isolated_call(std::chrono::milliseconds cpu_time) noexcept;

} // namespace quorate::platform
