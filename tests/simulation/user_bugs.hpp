// Services with a typical user's bug, each with its correction. They use only installed headers.
#pragma once

#include <quorate/testing/simulation.hpp>

#include <vector>

namespace simulation_test {

struct user_bug {
  const char* name;
  const char* symptom; ///< The failure's reason.
  /// Returns whether the service kept its invariant.
  bool (*run)(quorate::testing::simulation& world, bool is_fixed);

  auto scenario(bool is_fixed) const {
    return [*this, is_fixed](quorate::testing::simulation& world) {
      world.require(run(world, is_fixed), symptom);
    };
  }
};

/// The random faults are tuned on these bugs. Most have short leases and timeouts, so that a short
/// seed has many faults.
std::vector<user_bug> user_bugs();
/// The random faults aren't tuned on these bugs. All options have their defaults.
std::vector<user_bug> held_out_bugs();

} // namespace simulation_test
