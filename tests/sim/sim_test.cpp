// Thousands of simulated clusters, each from one seed. A failure prints the seed and the end of its
// trace; to see all of it: quorate_sim --seed S --trace.
//
// QUORATE_SEEDS_PERCENT scales the number of seeds (100 unless set).
#include "tests/base/seeds.hpp"
#include "tests/sim/runner/farm.hpp"
#include "tests/sim/runner/run.hpp"

#include <gtest/gtest.h>

namespace quorate::sim {
namespace {

constexpr std::uint64_t seeds_per_shard = 750;
constexpr auto first_paged_situation = static_cast<std::size_t>(situation::crash_while_loading);
constexpr auto first_durable_situation = static_cast<std::size_t>(situation::durable_unknown_type);

void run_shard(std::uint64_t shard) {
  farm_order order;
  order.first = shard * 1'000'000 + 1;
  order.replay_every = 50;
  order.count = base::scaled(seeds_per_shard);
  const auto result = run_farm(order);
  if (result.failure)
    FAIL() << result.failure->tail << "\nseed " << result.failure->seed << ": "
           << result.failure->what;
  EXPECT_GE(result.fewest_operations, 100U);
  EXPECT_GE(result.simulated, result.seeds * seconds(10));
  // A farm whose situations never come up proves nothing. (A part of its seeds may miss some.)
  const auto reachable = order.first < first_paged_seed ? first_paged_situation
                                                        : first_durable_situation;
  for (std::size_t i = 0; base::seeds_percent() >= 100 && i < reachable; ++i) {
    const auto x = static_cast<situation>(i);
    if (x == situation::lost_member_replaced)
      continue; // One seed in 240: the long run in docs/internals/testing.md has it.
    EXPECT_GT(result.situations.of(x), 0U) << to_string(x);
  }
}

TEST(simulator, finds_nothing_in_the_seeds_of_shard_0) {
  run_shard(0);
}

TEST(simulator, finds_nothing_in_the_seeds_of_shard_1) {
  run_shard(1);
}

void expect_situations(std::uint64_t first_seed, std::size_t first, situation end) {
  farm_order order;
  order.first = first_seed;
  order.replay_every = 10;
  order.count = 100;
  const auto result = run_farm(order);
  if (result.failure)
    FAIL() << "seed " << result.failure->seed << ": " << result.failure->what;
  for (auto i = first; i < static_cast<std::size_t>(end); ++i)
    EXPECT_GT(result.situations.of(static_cast<situation>(i)), 0U)
      << to_string(static_cast<situation>(i));
}

TEST(simulator, reaches_every_situation_of_the_durable_workload) {
  expect_situations(to_durable_seed(1'000'001), first_durable_situation,
                    situation::sql_record_replayed);
}

TEST(simulator, reaches_every_situation_of_the_sql_workload) {
  expect_situations(to_sql_seed(1'000'001),
                    static_cast<std::size_t>(situation::sql_record_replayed), situation::count);
}

TEST(simulator, finds_nothing_in_seeds_that_were_false_alarms) {
  constexpr std::uint64_t heard_before_it_spoke = 883'019'490;
  constexpr std::uint64_t session_trimmed_before_its_reply = 2'837'217'166'574;
  for (const auto seed : {heard_before_it_spoke, session_trimmed_before_its_reply}) {
    farm_order order;
    order.first = seed;
    order.count = 1;
    const auto result = run_farm(order);
    EXPECT_FALSE(result.failure) << seed << ": " << result.failure->what;
  }
}

TEST(simulator, replays_a_seed_line_by_line) {
  for (std::uint64_t seed = 1; seed <= base::scaled(5); ++seed) {
    const auto first = run_seed(seed, trace::mode::keep);
    const auto second = run_seed(seed, trace::mode::keep);
    EXPECT_EQ(first.trace_hash, second.trace_hash) << seed;
    EXPECT_EQ(first.tail, second.tail) << seed;
    EXPECT_FALSE(first.tail.empty());
    EXPECT_EQ(first.events, run_seed(seed, trace::mode::off).events) << "tracing changes nothing";
  }
}

TEST(simulator, has_another_history_for_each_seed) {
  EXPECT_NE(run_seed(1, trace::mode::keep).trace_hash, run_seed(2, trace::mode::keep).trace_hash);
}

} // namespace
} // namespace quorate::sim
