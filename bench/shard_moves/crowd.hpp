// Simulates many processes that share 4,096 shards, each as a client of an in-process cluster.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>

namespace quorate::bench {

/// Measures the cost of joining all processes, of adding one more, and of idling. Throws
/// `std::runtime_error` if the shards do not get distributed.
nlohmann::ordered_json measure_many_processes(std::uint32_t processes);

} // namespace quorate::bench
