// Threads and files that a process may run out of.
#pragma once

#include "quorate/result.hpp"

#include <cstddef>

namespace quorate::actors {

/// Whether the system gives this process so many more threads and files at this moment. To be asked
/// before an actor system is made, and before an actor gets a thread of its own: CAF has nobody to
/// tell that there is none, and ends the process, or waits for ever. Errors: `overloaded`.
result<void> check_resources(std::size_t threads, std::size_t files);

} // namespace quorate::actors
