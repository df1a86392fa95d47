// Simulates multi-node bootstrap with many seeds. A failure prints the seed and the end of its
// trace.
#include "tests/sim/bootstrap_simulation.hpp"

#include "runtime/base/mutants.hpp"
#include "tests/base/seeds.hpp"
#include "tests/sim/checks/violation.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::sim {
namespace {

/// Returns the violation that `seed` causes, if any.
std::optional<std::string> violation_for_seed(std::uint64_t seed, trace& lines) {
  coverage situations;
  try {
    simulate_bootstrap(seed, lines, situations);
  } catch (const violation& broken) {
    return broken.what();
  }
  return std::nullopt;
}

TEST(simulated_bootstrap, converges_to_one_cluster_despite_faults) {
  const auto seeds = base::scaled(1'000);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    trace silent{trace::mode::off};
    if (!violation_for_seed(seed, silent))
      continue;
    trace lines{trace::mode::keep};
    const auto why = violation_for_seed(seed, lines);
    FAIL() << lines.tail() << "\nseed " << seed << ": " << why.value_or("only without a trace");
  }
}

/// Returns the first seed up to `seeds` that exposes the mutant, if any.
std::optional<std::uint64_t> find_seed_exposing_mutant(base::mutant mutation, std::uint64_t seeds) {
  base::set_mutant(mutation);
  std::optional<std::uint64_t> out;
  for (std::uint64_t seed = 1; seed <= seeds && !out; ++seed) {
    trace silent{trace::mode::off};
    if (violation_for_seed(seed, silent))
      out = seed;
  }
  base::set_mutant(base::mutant::none);
  return out;
}

// Full simulations seldom start with a multi-node bootstrap, so they would take minutes to find
// these mutants.
TEST(simulated_bootstrap, exposes_the_bootstrap_mutants) {
  if (!base::hunts_planted_bugs)
    GTEST_SKIP() << "hunted in the plain build";
  EXPECT_TRUE(find_seed_exposing_mutant(base::mutant::founded_by_a_majority, 2'000));
  EXPECT_TRUE(find_seed_exposing_mutant(base::mutant::forced_founding_given_up, 60'000));
}

} // namespace
} // namespace quorate::sim
