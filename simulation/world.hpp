// The child's side of a run: sets up the simulated world, and runs the scenario in it.
#pragma once

#include "quorate/testing/simulation.hpp"
#include "simulation/random_faults.hpp"

namespace quorate::simulated {

/// Everything that determines a run.
struct run_request {
  const testing::simulation_options& options;
  const std::function<void(testing::simulation&)>& scenario;
  std::uint64_t seed = 0;
  fault_selection faults;
};

/// Writes the outcome to `record`, and exits the process.
[[noreturn]] void run_scenario(const run_request& request, run_record& record) noexcept;

} // namespace quorate::simulated
