// Runs one seed in a forked child, under the watchdog.
#pragma once

#include "simulation/world.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate::simulated {

struct run_outcome {
  std::optional<failure_kind> failure;
  std::string reason;
  std::vector<std::string> timeline;
  std::string output;
  std::set<std::size_t> faults; ///< The enabled random faults that became due.
  std::uint64_t fingerprint = 0;
  std::vector<std::uint64_t> checkpoints; ///< See `run_record::checkpoints`.
  nanos virtual_time{};
  nanos cpu_time{};
};

run_outcome run_in_child(const run_request& request);

} // namespace quorate::simulated
