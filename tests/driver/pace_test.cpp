// How quickly a node takes a snapshot: callers wait for each step, and few snapshots are urgent.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

constexpr int keys = 60;
constexpr std::size_t value_bytes = 100;

class a_snapshot : public ::testing::Test {
protected:
  /// One node; its store takes more than a hundred steps.
  explicit a_snapshot(std::uint64_t ms_max = options{}.snapshot_duration_ms_max) {
    c_.defaults.snapshot_duration_ms_max = ms_max;
    c_.defaults.snapshot_step_bytes = 50;
    c_.defaults.snapshot_log_ratio = 0;
    c_.defaults.consensus.retained_entries = 0;
    c_.found(1);
    for (int i = 0; i < keys; ++i)
      put(i);
  }

  void put(int which) {
    c_.put("key " + std::to_string(which), std::string(value_bytes, 'x'));
  }

  bool under_way() const {
    return c_.world.at(0).node->state_machine()->is_snapshotting();
  }
  /// The node wants its next turn at once.
  bool is_hurried() const {
    return c_.world.at(0).node->has_effects();
  }

  /// Writes until a new one is begun.
  void begin() {
    ASSERT_TRUE(c_.comes_true([&] { return !under_way(); }));
    for (int i = 0; i < 1'000 && !under_way(); ++i)
      put(i % keys);
    ASSERT_TRUE(under_way());
  }

  cluster c_;
};

TEST_F(a_snapshot, takes_its_time_where_nothing_is_written) {
  begin();
  EXPECT_FALSE(is_hurried());
  c_.world.run_for(sim::ms(20 * c_.defaults.tick_ms));
  EXPECT_TRUE(under_way()) << "a step with each tick";
  EXPECT_TRUE(c_.comes_true([&] { return !under_way(); }));
}

class a_snapshot_with_little_time : public a_snapshot {
protected:
  a_snapshot_with_little_time() : a_snapshot(10 * options{}.tick_ms) {}
};

TEST_F(a_snapshot_with_little_time, is_done_in_time_though_nothing_is_written) {
  begin();
  c_.world.run_for(sim::ms(c_.defaults.snapshot_duration_ms_max + 2 * c_.defaults.tick_ms));
  EXPECT_FALSE(under_way());
}

TEST_F(a_snapshot, is_there_when_the_log_has_grown_by_a_part_of_it) {
  begin();
  const auto began_us = c_.world.now();
  for (int i = 0; i < keys / 2 && under_way(); ++i)
    put(i);
  EXPECT_FALSE(under_way());
  EXPECT_LT(c_.world.now() - began_us, sim::ms(60 * c_.defaults.tick_ms)) << "ticks alone did it";
}

TEST_F(a_snapshot, waits_for_no_tick_if_a_follower_needs_it) {
  begin();
  ASSERT_TRUE(c_.comes_true([&] { return !under_way(); }));
  const auto late = c_.add();
  ASSERT_TRUE(c_.comes_true([&] { return under_way(); })) << "the log alone was enough";
  EXPECT_TRUE(is_hurried());
  const auto began_us = c_.world.now();
  ASSERT_TRUE(c_.comes_true([&] { return !under_way(); }));
  EXPECT_LT(c_.world.now() - began_us, sim::ms(10 * c_.defaults.tick_ms)) << "ticks alone did it";
  EXPECT_TRUE(c_.comes_true([&] { return c_.has_log(late); }));
}

} // namespace
} // namespace quorate::driver
