// Many processes that share 4,096 shards, played by one: each has a client of a cluster within it.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>

namespace quorate::bench {

/// What they cost, what one more costs, and what all of them cost while nothing happens. Throws
/// `std::runtime_error` if they don't come to share the shards.
nlohmann::ordered_json measure_many_processes(std::uint32_t processes);

} // namespace quorate::bench
