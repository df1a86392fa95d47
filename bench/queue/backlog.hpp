// A queue in which many jobs wait and many schedules have a turn to come, in a cluster within this
// process.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>

namespace quorate::bench {

struct backlog {
  std::size_t jobs = 0;
  std::size_t timers = 0;
};

/// What they take of memory, what they cost while nothing happens, and what the next job costs.
/// Throws `std::runtime_error` if the queue doesn't work.
nlohmann::ordered_json measure_backlog(const backlog& size);

} // namespace quorate::bench
