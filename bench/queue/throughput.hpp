// Three processes, each with an on-disk node, that enqueue and run jobs.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>

namespace quorate::bench {

/// Measures jobs completed per second and the store's cost per job. Forks, so it must run before
/// any thread starts. Throws `std::runtime_error` if the cluster fails to start.
nlohmann::ordered_json measure_throughput(std::size_t jobs);

} // namespace quorate::bench
