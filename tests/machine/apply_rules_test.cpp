// Tests that the entries of each feature level are applied as the release of that level did.
#include "runtime/membership/apply_rules.hpp"

#include "tests/released/frozen_logs.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <utility>

namespace quorate::machine {
namespace {

class a_frozen_log : public testing::TestWithParam<int> {
protected:
  static std::uint16_t level() {
    return static_cast<std::uint16_t>(GetParam());
  }
};

TEST_P(a_frozen_log, gives_the_released_state_after_each_entry_also_across_snapshots) {
  constexpr std::size_t entries_per_snapshot = 17;
  for (const auto& log : released::frozen_logs(level())) {
    machine state;
    for (std::size_t i = 0; i < log.entries.size(); ++i) {
      state.apply(log.entries[i]);
      if (i % entries_per_snapshot == 0)
        state = machine::load(state.encode_snapshot(), state.applied()).value();
      ASSERT_EQ(state.data_hash(), log.data_hashes.at(i)) << "index " << i + 1;
    }
    EXPECT_EQ(state.nodes().feature_level(), level());
    EXPECT_EQ(state.nodes().eviction_times_ms().size(), log.eviction_count);
  }
}

INSTANTIATE_TEST_SUITE_P(levels, a_frozen_log,
                         testing::Range<int>(released::first_frozen_level,
                                             released::last_frozen_level + 1));

// The frozen logs are too small to reach the limits of a transaction.
TEST(apply_rules, start_at_the_levels_of_their_releases) {
  using rules = membership::apply_rules;
  for (const auto& [rule, first_level] : {std::pair{&rules::has_history, 3},
                                          {&rules::allows_large_deletion, 4},
                                          {&rules::has_process_owners, 5},
                                          {&rules::limits_scanned_keys, 6},
                                          {&rules::prefers_repair, 6},
                                          {&rules::expires_outdated_rows, 6}})
    for (std::uint16_t level = 1; level <= membership::this_build.feature_level; ++level)
      EXPECT_EQ(membership::rules_at_level(level).*rule, level >= first_level) << level;
}

} // namespace
} // namespace quorate::machine
