// Three processes, each with an on-disk node, that enqueue and run jobs.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>

namespace quorate::bench {

struct job_load {
  std::size_t jobs = 0;
  std::size_t batch_size = 1;
  /// The adds in flight in all processes. As many batches may run.
  std::size_t in_flight = 0;
};

/// Measures jobs completed per second and the store's cost per job. Forks, so it must run before
/// any thread starts. Throws `std::runtime_error` if the cluster fails to start.
nlohmann::ordered_json measure_throughput(const job_load& load);

} // namespace quorate::bench
