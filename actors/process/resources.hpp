// Checks the process's limits on threads and file descriptors.
#pragma once

#include "quorate/result.hpp"

#include <cstddef>

namespace quorate::actors {

/// Checks that the process can currently create this many more threads and file descriptors. Call
/// it before creating an actor system or a detached actor: CAF can't report such a failure, and
/// aborts or blocks forever. Errors: `overloaded`.
result<void> check_resources(std::size_t threads, std::size_t files);

} // namespace quorate::actors
