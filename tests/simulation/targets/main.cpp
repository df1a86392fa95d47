// Measures the figures of docs/performance.md#simulation. scripts/simulation-targets runs these
// commands:
//
//   simulation_targets tuned SEEDS          finds each tuned bug, and runs its correction
//   simulation_targets held-out SEEDS       the same for the other bugs, which it may miss
//   simulation_targets fingerprints SEEDS   prints a line per seed, over all corrected services
#include "tests/simulation/user_bugs.hpp"

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

namespace {

using quorate::testing::simulate;
using quorate::testing::simulation_options;
using simulation_test::user_bug;

constexpr std::uint64_t seeds_to_find = 20;
constexpr std::uint64_t seeds_for_rate = 40;
constexpr double cpu_seconds_per_minute_max = 2;

/// Returns whether the default number of seeds finds the bug.
bool measure_detection(const user_bug& bug) {
  std::vector<std::uint64_t> finding;
  simulation_options rest;
  rest.replay_checks = rest.shrink_runs_max = 0;
  while (rest.first_seed <= seeds_for_rate) {
    rest.seeds = seeds_for_rate + 1 - rest.first_seed;
    const auto failure = simulate(rest, bug.scenario(false)).failure;
    if (!failure)
      break;
    if (failure->reason == bug.symptom)
      finding.push_back(failure->seed);
    else
      std::printf("%s: another failure\n%s", bug.name, to_string(*failure).c_str());
    rest.first_seed = failure->seed + 1;
  }
  std::printf("%s: found by %zu of %lu seeds", bug.name, finding.size(), seeds_for_rate);
  if (!finding.empty())
    std::printf(", first by seed %lu", finding.front());
  std::printf("\n");
  return !finding.empty() && finding.front() <= seeds_to_find;
}

bool measure_correction(const user_bug& bug, std::uint64_t seeds) {
  simulation_options options{seeds};
  options.jobs = 0;
  const auto outcome = simulate(options, bug.scenario(true));
  if (outcome.failure) {
    std::printf("  corrected: FAILS\n%s", to_string(*outcome.failure).c_str());
    return false;
  }
  const double cost = 60.0 * outcome.cpu_time.count() / outcome.virtual_time.count();
  std::printf("  corrected: passes %zu seeds, at %.2f s of CPU per virtual minute\n",
              outcome.fingerprints.size(), cost);
  return cost <= cpu_seconds_per_minute_max;
}

bool print_fingerprints(std::uint64_t seeds) {
  auto bugs = simulation_test::user_bugs();
  for (const auto& bug : simulation_test::held_out_bugs())
    bugs.push_back(bug);
  simulation_options options;
  options.replay_checks = 0;
  for (std::size_t i = 0; i < bugs.size(); ++i) {
    options.seeds = (seeds + i) / bugs.size();
    if (options.seeds == 0)
      continue;
    const auto outcome = simulate(options, bugs[i].scenario(true));
    if (outcome.failure) {
      static_cast<void>(std::fputs(to_string(outcome).c_str(), stderr));
      return false;
    }
    for (const auto fingerprint : outcome.fingerprints)
      std::printf("%s %lu %016lx\n", bugs[i].name, options.first_seed++, fingerprint);
  }
  return true;
}

} // namespace

int main(int argc, char** argv) {
  const std::string command = argc == 3 ? argv[1] : "";
  if (command != "tuned" && command != "held-out" && command != "fingerprints") {
    static_cast<void>(
      std::fputs("usage: simulation_targets tuned|held-out|fingerprints SEEDS\n", stderr));
    return 2;
  }
  const auto seeds = std::strtoull(argv[2], nullptr, 10);
  if (command == "fingerprints")
    return print_fingerprints(seeds) ? 0 : 1;
  const bool is_tuned = command == "tuned";
  bool is_met = true;
  for (const auto& bug :
       is_tuned ? simulation_test::user_bugs() : simulation_test::held_out_bugs()) {
    is_met &= measure_detection(bug) || !is_tuned;
    is_met &= measure_correction(bug, seeds);
  }
  return is_met ? 0 : 1;
}
