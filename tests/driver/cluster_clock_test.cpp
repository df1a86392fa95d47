#include "runtime/driver/cluster_clock.hpp"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <map>
#include <set>

namespace quorate::driver {
namespace {

/// Three voters, whose messages take no time.
class the_clusters_time : public testing::Test {
protected:
  static constexpr std::uint64_t tick_ms = 20;
  static constexpr std::uint64_t day_ms = 86'400'000;

  the_clusters_time() {
    for (std::size_t i = 0; i < clocks.size(); ++i)
      config.voters.push_back({id_of(i), {}});
  }

  static node_id id_of(std::size_t node) {
    node_id out{};
    out.value = static_cast<decltype(out.value)>(node + 1);
    return out;
  }

  void pass(std::uint64_t duration_ms) {
    for (const auto end_ms = steady_ms + duration_ms; steady_ms < end_ms;) {
      steady_ms += tick_ms;
      for (std::size_t i = 0; i < clocks.size(); ++i) {
        clocks[i].set_own_ms(wall_ms_of(i));
        clocks[i].tick(steady_ms);
      }
      leading().update(config, id_of(leader));
      for (std::size_t i = 0; i < clocks.size(); ++i)
        if (i != leader && down.count(i) == 0)
          probe(i);
    }
  }

  void probe(std::size_t node) {
    const auto sent = leading().take_probe(id_of(node));
    if (sent.probe == 0)
      return;
    clocks[node].on_probe(id_of(leader), sent);
    leading().on_reply(id_of(node), clocks[node].take_reply(id_of(leader)));
    leading().update(config, id_of(leader));
  }

  cluster_clock& leading() {
    return clocks[leader];
  }
  std::uint64_t wall_ms_of(std::size_t node) const {
    return epochs_ms[node] + steady_ms;
  }

  std::array<cluster_clock, 3> clocks{{{tick_ms, 200}, {tick_ms, 200}, {tick_ms, 200}}};
  std::array<std::uint64_t, 3> epochs_ms{10 * day_ms, 10 * day_ms, 10 * day_ms};
  raft::configuration config;
  std::set<std::size_t> down;
  std::size_t leader = 0;
  std::uint64_t steady_ms = 0;
};

TEST_F(the_clusters_time, survives_a_probe_before_a_restarted_nodes_first_tick) {
  steady_ms = 3 * day_ms; // The machine's uptime.
  cluster_clock restarted{tick_ms, 200};
  restarted.on_probe(id_of(0), {1, wall_ms_of(0), wall_ms_of(0)});
  EXPECT_EQ(restarted.take_reply(id_of(0)).probe, 0U);
  restarted.set_own_ms(wall_ms_of(0) + 2 * day_ms);
  restarted.tick(steady_ms);
  EXPECT_EQ(restarted.now_ms(), wall_ms_of(0));
  EXPECT_EQ(restarted.take_reply(id_of(0)).probe, 1U);
}

TEST_F(the_clusters_time, is_the_leaders_clock_if_that_is_about_right) {
  epochs_ms[0] += 3'000;
  pass(5'000);
  EXPECT_TRUE(leading().is_confirmed());
  EXPECT_EQ(leading().now_ms(), wall_ms_of(0));
  EXPECT_TRUE(leading().wrong_clocks().empty());
}

TEST_F(the_clusters_time, ignores_and_reports_a_leaders_clock_that_is_wrong_from_the_start) {
  epochs_ms[0] += 2 * day_ms;
  pass(tick_ms);
  EXPECT_EQ(leading().now_ms(), wall_ms_of(1));
  EXPECT_TRUE(leading().wrong_clocks().empty());
  pass(cluster_clock::patience_ms);
  EXPECT_EQ(leading().wrong_clocks(), (std::map<node_id, std::uint64_t>{{id_of(0), 2 * day_ms}}));
  epochs_ms[0] -= 2 * day_ms;
  pass(5'000);
  EXPECT_TRUE(leading().wrong_clocks().empty());
}

TEST_F(the_clusters_time, ignores_a_step_of_the_leaders_clock_even_without_replies) {
  pass(1'000);
  down = {1, 2};
  epochs_ms[0] += 2 * day_ms;
  pass(tick_ms);
  EXPECT_FALSE(leading().is_confirmed());
  EXPECT_EQ(leading().now_ms(), wall_ms_of(1));
}

TEST_F(the_clusters_time, follows_a_step_of_all_clocks) {
  pass(1'000);
  epochs_ms.fill(40 * day_ms);
  pass(tick_ms);
  EXPECT_EQ(leading().now_ms(), wall_ms_of(0));
}

TEST_F(the_clusters_time, survives_the_leader_although_one_of_two_clocks_is_behind) {
  epochs_ms[1] -= 2 * day_ms;
  pass(1'000);
  down = {0};
  leader = 1;
  pass(tick_ms);
  EXPECT_TRUE(leading().is_confirmed());
  EXPECT_EQ(leading().now_ms(), wall_ms_of(2));
}

TEST_F(the_clusters_time, is_unknown_after_a_cold_start_until_a_third_clock_decides) {
  epochs_ms[0] -= 2 * day_ms;
  down = {2};
  pass(10 * cluster_clock::patience_ms);
  EXPECT_FALSE(leading().is_confirmed());
  EXPECT_TRUE(leading().is_disputed());
  EXPECT_EQ(leading().wrong_clocks().size(), 2U);
  down = {};
  pass(2 * tick_ms);
  EXPECT_FALSE(leading().is_disputed());
  EXPECT_EQ(leading().now_ms(), wall_ms_of(1));
}

TEST_F(the_clusters_time, is_the_earlier_of_two_close_clocks_after_a_cold_start) {
  epochs_ms[0] += 60'000;
  down = {2};
  pass(cluster_clock::patience_ms);
  EXPECT_FALSE(leading().is_confirmed());
  pass(tick_ms);
  EXPECT_TRUE(leading().is_confirmed());
  EXPECT_EQ(leading().now_ms(), wall_ms_of(1));
}

TEST_F(the_clusters_time, is_the_clock_of_a_single_node) {
  config.voters.resize(1);
  down = {1, 2};
  pass(tick_ms);
  epochs_ms[0] += day_ms;
  pass(tick_ms);
  EXPECT_TRUE(leading().is_confirmed());
  EXPECT_EQ(leading().now_ms(), wall_ms_of(0));
}

TEST_F(the_clusters_time, is_not_confirmed_by_a_late_reply) {
  down = {1, 2};
  pass(tick_ms);
  clocks[1].on_probe(id_of(0), leading().take_probe(id_of(1)));
  const auto reply = clocks[1].take_reply(id_of(0));
  pass(cluster_clock::round_trip_ms_max + tick_ms);
  leading().on_reply(id_of(1), reply);
  pass(tick_ms);
  EXPECT_FALSE(leading().is_confirmed());
}

} // namespace
} // namespace quorate::driver
