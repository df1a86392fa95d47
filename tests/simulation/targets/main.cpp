// Measures the figures of docs/simulation.md. scripts/simulation-targets runs both commands:
//
//   simulation_targets bugs SEEDS           finds each bug, and runs its correction
//   simulation_targets fingerprints SEEDS   prints a line per service and seed
#include "tests/simulation/user_bugs.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>

namespace {

using quorate::testing::simulate;
using quorate::testing::simulation_options;
using simulation_test::user_bug;

constexpr std::uint64_t seeds_to_find = 20;
constexpr double cpu_seconds_per_minute_max = 2;

bool measure_detection(const user_bug& bug) {
  const auto first = simulate({seeds_to_find}, bug.scenario(false)).failure;
  if (!first || first->reason != bug.symptom) {
    std::printf("%s: NOT FOUND\n%s", bug.name, first ? to_string(*first).c_str() : "");
    return false;
  }
  int failing = 1;
  simulation_options single{1};
  single.replay_checks = single.shrink_runs_max = 0;
  for (single.first_seed = first->seed + 1; single.first_seed <= seeds_to_find; ++single.first_seed)
    if (const auto failure = simulate(single, bug.scenario(false)).failure)
      failing += failure->reason == bug.symptom ? 1 : 0;
  std::printf("%s: found by seed %lu, and by %d of %lu seeds; shrunk to %zu of %zu faults\n",
              bug.name, first->seed, failing, seeds_to_find, first->faults,
              first->faults_before_shrinking);
  return true;
}

bool measure_correction(const user_bug& bug, std::uint64_t seeds) {
  const auto outcome = simulate({seeds}, bug.scenario(true));
  if (outcome.failure) {
    std::printf("  corrected: FAILS\n%s", to_string(*outcome.failure).c_str());
    return false;
  }
  const double cost = 60.0 * outcome.cpu_time.count() / outcome.virtual_time.count();
  std::printf("  corrected: passes %zu seeds, at %.2f s of CPU per virtual minute\n",
              outcome.fingerprints.size(), cost);
  return cost <= cpu_seconds_per_minute_max;
}

bool print_fingerprints(const user_bug& bug, std::uint64_t seeds, std::uint64_t first_seed) {
  const auto outcome = simulate({seeds, first_seed}, bug.scenario(true));
  for (const auto fingerprint : outcome.fingerprints)
    std::printf("%s %lu %016lx\n", bug.name, first_seed++, fingerprint);
  if (outcome.failure)
    std::fputs(to_string(*outcome.failure).c_str(), stderr);
  return !outcome.failure;
}

} // namespace

int main(int argc, char** argv) {
  const std::string command = argc == 3 ? argv[1] : "";
  if (command != "bugs" && command != "fingerprints") {
    std::fputs("usage: simulation_targets bugs|fingerprints SEEDS\n", stderr);
    return 2;
  }
  const auto seeds = std::strtoull(argv[2], nullptr, 10);
  bool is_met = true;
  std::uint64_t first_seed = 1;
  for (const auto& bug : simulation_test::user_bugs()) {
    if (command == "bugs") {
      is_met &= measure_detection(bug);
      is_met &= measure_correction(bug, seeds);
    } else {
      is_met &= print_fingerprints(bug, seeds, first_seed);
      first_seed += seeds;
    }
  }
  return is_met ? 0 : 1;
}
