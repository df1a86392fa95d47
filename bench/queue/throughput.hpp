// Three processes, each with an on-disk node, that enqueue and run jobs.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>

namespace quorate::bench {

/// With batches, a process claims as many jobs at a time as it adds.
constexpr std::size_t workers_per_process(std::size_t batch_size) noexcept {
  return batch_size > 64 ? batch_size : 64;
}

/// Measures jobs completed per second and the store's cost per job. Forks, so it must run before
/// any thread starts. Throws `std::runtime_error` if the cluster fails to start.
nlohmann::ordered_json measure_throughput(std::size_t jobs, std::size_t batch_size);

} // namespace quorate::bench
