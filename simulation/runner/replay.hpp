// The environment variables that select seeds, faults and jobs, and the command that sets them.
#pragma once

#include "quorate/result.hpp"
#include "simulation/random_faults.hpp"

#include <string>

namespace quorate::simulated {

struct seed_selection {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  fault_selection faults;
  bool is_replay = false; ///< The environment names a single seed.
  std::size_t jobs = 1;
};

/// Applies the environment to the options. Errors: `invalid_argument`.
result<seed_selection> select_seeds(const testing::simulation_options& options);

std::string program_path();

/// Returns a shell command. Without a `test_argument`, it repeats this program's arguments.
std::string replay_command(std::uint64_t seed, const fault_selection& faults,
                           const std::string& test_argument);

} // namespace quorate::simulated
