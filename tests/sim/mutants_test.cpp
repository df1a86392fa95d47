// Planted bugs (runtime/base/mutants.hpp): the simulator finds each of them, and none is so coarse
// that nothing works with it. One that survives is a hole in the simulator.
#include "runtime/base/mutants.hpp"

#include "tests/base/seeds.hpp"
#include "tests/sim/runner/farm.hpp"
#include "tests/sim/runner/hunt.hpp"
#include "tests/sim/runner/mutant_table.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <ostream>
#include <string>

namespace quorate::base {

/// Else GoogleTest would print its bytes into the test's name.
static void PrintTo(mutant m, std::ostream* out) {
  *out << sim::name_of(m);
}

} // namespace quorate::base

namespace quorate::sim {
namespace {

using base::mutant;

constexpr double cpu_seconds_max = 60; ///< Six times what the slowest of them takes.

class mutants : public testing::TestWithParam<mutant> {};

TEST_P(mutants, are_found) {
  if (!base::hunts_planted_bugs)
    GTEST_SKIP() << "hunted in the plain build";
  static const auto known = [] {
    std::ifstream file{QUORATE_KNOWN_SEEDS};
    return read_known_seeds(file);
  }();
  const auto first = known.find(GetParam());
  const auto found = hunt(GetParam(), first != known.end() ? first->second : 1, cpu_seconds_max);
  ASSERT_TRUE(found.killed()) << "survived " << found.seeds << " seeds";
  RecordProperty("seeds", static_cast<int>(found.seeds));
  RecordProperty("promise", found.promise);
}

INSTANTIATE_TEST_SUITE_P(planted, mutants, testing::ValuesIn(quickly_found_mutants()),
                         [](const auto& one) { return name_of(one.param); });

TEST(hunted, is_read_back_from_a_state_file) {
  hunted x;
  x.planted = mutant::pre_vote_resets_timer;
  x.found_by = detector::checker;
  x.promise = "a voter without a leader campaigns in time";
  x.seed = 7;
  x.seeds = 6;
  x.cpu_seconds = 0.5;
  const auto again = read_line(line_of(x));
  ASSERT_TRUE(again);
  EXPECT_EQ(line_of(*again), line_of(x));
  EXPECT_TRUE(again->killed());
  EXPECT_FALSE(read_line("no_such_mutant\t1\t1\t1\t1\tpromise"));
  EXPECT_FALSE(read_line(""));
}

TEST(planted_bugs, are_found_by_name_and_number) {
  EXPECT_EQ(name_of(mutant::none), "none");
  EXPECT_EQ(name_of(mutant::old_boot_accepted), "old_boot_accepted");
  EXPECT_EQ(find_mutant("old_boot_accepted"), mutant::old_boot_accepted);
  EXPECT_EQ(find_mutant("22"), mutant::old_boot_accepted);
  EXPECT_FALSE(find_mutant("no_such_mutant"));
}

} // namespace
} // namespace quorate::sim
