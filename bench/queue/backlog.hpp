// Benchmark of a queue with many pending jobs and schedules, on an in-process cluster.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>

namespace quorate::bench {

struct backlog_size {
  std::size_t jobs = 0;
  std::size_t schedules = 0;
};

/// Measures a backlog's memory use, idle CPU usage and cost per job. Throws `std::runtime_error` if
/// a queue operation fails.
nlohmann::ordered_json measure_backlog(const backlog_size& size);

} // namespace quorate::bench
