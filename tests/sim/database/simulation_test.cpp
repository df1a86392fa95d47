// QUORATE_DATABASE_SEEDS=FIRST,COUNT chooses other seeds. A single seed that fails prints its
// whole trace.
#include "tests/sim/database/simulation.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/durable/database/batch_limit.hpp"
#include "tests/base/seeds.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>
#include <optional>

namespace quorate::sim {
namespace {

std::optional<std::string> run_database_seed(std::uint64_t seed, trace& lines,
                                             database_coverage& situations,
                                             entity_parts parts = entity_parts::all) {
  try {
    simulate_database(seed, lines, situations, parts);
  } catch (const violation& broken) {
    return broken.what();
  }
  return std::nullopt;
}

TEST(simulated_database, never_yields_an_empty_or_older_state) {
  std::uint64_t first = 1;
  auto count = std::max<std::uint64_t>(base::scaled(1'000), 200);
  if (char* chosen = std::getenv("QUORATE_DATABASE_SEEDS")) {
    first = std::strtoull(chosen, &chosen, 10);
    count = *chosen == ',' ? std::strtoull(chosen + 1, nullptr, 10) : 1;
  }
  database_coverage situations;
  int failures = 0;
  for (auto seed = first; seed < first + count; ++seed) {
    trace silent{trace::mode::off};
    if (!run_database_seed(seed, silent, situations))
      continue;
    trace lines{count == 1 ? trace::mode::print : trace::mode::keep};
    const auto why = run_database_seed(seed, lines, situations);
    ADD_FAILURE() << lines.tail() << "\nseed " << seed << ": "
                  << why.value_or("only without a trace");
    ASSERT_LT(++failures, 5);
  }
  for (const auto* each : {"state evicted",
                           "tombstone evicted",
                           "reminders evicted",
                           "evicted reminder fired",
                           "reminders evicted by command",
                           "state copied back",
                           "request refused",
                           "failover",
                           "loss accepted",
                           "plain host refused",
                           "restored set refused",
                           "rolled back",
                           "detached",
                           "detachment failed",
                           "dump restored",
                           "table refilled",
                           "table truncated",
                           "states restored alone",
                           "partition reattached",
                           "row refused",
                           "short lag",
                           "subscriber caught up",
                           "row overwritten",
                           "rolled back to directories",
                           "adopted by a new store",
                           "adopted by a restored store"})
    EXPECT_TRUE(count < 200 || situations[each] > 0) << each;
}

std::uint64_t hash_trace(std::uint64_t seed) {
  trace lines{trace::mode::keep};
  database_coverage situations;
  EXPECT_EQ(run_database_seed(seed, lines, situations), std::nullopt) << "seed " << seed;
  return lines.hash();
}

// The CI step gcc-seeds compares the printed hashes between compilers.
TEST(database_seeds, replay_identically) {
  for (std::uint64_t seed = 1; seed <= base::scaled(100); ++seed) {
    const auto hash = hash_trace(seed);
    EXPECT_EQ(hash_trace(seed), hash) << "seed " << seed;
    std::cout << "trace hash " << hash << " of seed " << seed << '\n';
  }
}

/// Runs a seed that must pass, and returns how often it has met `situation`.
std::uint64_t count_in_passing_seed(std::uint64_t seed, const char* situation) {
  trace silent{trace::mode::off};
  database_coverage situations;
  EXPECT_EQ(run_database_seed(seed, silent, situations, entity_parts::state), std::nullopt);
  return situations[situation];
}

TEST(simulated_database, serves_accepted_rows_in_a_partition_without_evictions) {
  EXPECT_GT(count_in_passing_seed(3'057'226'150U, "states restored alone"), 0U);
  EXPECT_GT(count_in_passing_seed(3'057'227'500U, "states restored alone"), 0U);
}

TEST(simulated_database, resumes_a_partition_that_recovers_while_the_session_ends) {
  EXPECT_GT(count_in_passing_seed(2'415'569'357U, "partition reattached"), 1U);
}

TEST(simulated_database, replaces_a_row_that_is_newer_than_its_state) {
  EXPECT_GT(count_in_passing_seed(2'415'563'961U, "newer row replaced"), 0U);
}

TEST(simulated_database, rolls_back_no_table_that_was_replaced_after_the_audit) {
  EXPECT_GT(count_in_passing_seed(7'100'015'222U, "states restored alone"), 0U);
}

TEST(batch_limit, settles_below_the_timeout_of_a_slow_server_and_recovers) {
  durable::batch_limit limit{1'000};
  const auto count_timeouts = [&](std::uint64_t ms_per_row) {
    int out = 0;
    for (int round = 0; round < 20; ++round)
      if (const auto elapsed_ms = limit.keys() * ms_per_row; elapsed_ms < 10'000) {
        limit.on_success(limit.keys(), elapsed_ms);
      } else {
        limit.on_failure(limit.keys());
        ++out;
      }
    return out;
  };
  EXPECT_EQ(count_timeouts(30), 2);
  EXPECT_EQ(count_timeouts(1), 0);
  EXPECT_EQ(limit.keys(), 1'000U);
}

class database_mutants : public testing::TestWithParam<int> {};

TEST_P(database_mutants, are_found) {
  if (!base::hunts_planted_bugs)
    GTEST_SKIP() << "hunted in the plain build";
  base::set_mutant(static_cast<base::mutant>(GetParam()));
  std::optional<std::string> found;
  for (std::uint64_t seed = 1; seed <= 3'000 && !found; ++seed) {
    trace silent{trace::mode::off};
    database_coverage situations;
    if (found = run_database_seed(seed, silent, situations); found)
      RecordProperty("found", "seed " + std::to_string(seed) + ": " + *found);
  }
  base::set_mutant(base::mutant::none);
  EXPECT_TRUE(found);
}

INSTANTIATE_TEST_SUITE_P(planted, database_mutants,
                         testing::Range(static_cast<int>(base::mutant::database_older_export_wins),
                                        static_cast<int>(base::mutant::database_plain_host_joins)
                                          + 1));

} // namespace
} // namespace quorate::sim
