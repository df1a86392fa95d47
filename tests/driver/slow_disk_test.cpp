// A member whose disk is much slower than a quorum serves no clients, doesn't lead, and is
// replaced.
#include "quorate/internal/node_health.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <optional>

namespace quorate::driver {
namespace {

class a_slow_disk : public testing::Test {
protected:
  void bootstrap(std::uint32_t spare_count) {
    cluster_.policy.warm_spares = spare_count;
    cluster_.found(3 + spare_count);
  }
  void slow_down(std::size_t node, sim::micros latency = sim::ms(200)) {
    auto& process = cluster_.world.at(node);
    process.slower = latency;
    process.slow_until = cluster_.world.now() + sim::seconds(3'600);
  }
  /// Keeps the disks busy.
  void write_for(std::uint64_t seconds) {
    for (std::uint64_t i = 0; i < 20 * seconds; ++i) {
      if (const auto leader = cluster_.world.leader())
        cluster_.world.ask(*leader, kv::request{kv::open_session_request{}}, nullptr);
      cluster_.world.run_for(sim::ms(50));
    }
  }
  bool is_slow(std::size_t node) {
    return condition_of(cluster_.world.at(node).node->status()) == replica_condition::slow_disk;
  }
  bool serves_reads(std::size_t node) {
    const kv::request read{kv::read_request{"key", kv::consistency::local}};
    return !std::holds_alternative<error>(cluster_.ask<kv::reply>(node, read).value());
  }

  cluster cluster_;
};

TEST_F(a_slow_disk, of_a_follower_ends_its_reads_and_watches_until_it_recovers) {
  bootstrap(0);
  const auto follower = cluster_.follower();
  std::optional<errc> watch_end;
  const auto watcher = cluster_.world.connect(
    follower, base::random{1},
    [&watch_end](const kv::watch_notification& event) {
      if (const auto* ended = std::get_if<kv::watch_ended>(&event))
        watch_end = ended->reason.code;
    },
    [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  cluster_.world.watch(watcher, {all});
  write_for(1);
  ASSERT_FALSE(watch_end);
  slow_down(follower);
  write_for(5);
  EXPECT_FALSE(serves_reads(follower));
  EXPECT_EQ(watch_end, errc::not_leader);
  slow_down(follower, 0);
  write_for(5);
  EXPECT_TRUE(serves_reads(follower));
}

TEST_F(a_slow_disk, of_the_leader_makes_it_hand_over_once) {
  bootstrap(0);
  const auto old = cluster_.leader();
  slow_down(old);
  write_for(5);
  const auto successor = cluster_.leader();
  EXPECT_NE(successor, old);
  write_for(10);
  EXPECT_EQ(cluster_.leader(), successor);
}

TEST_F(a_slow_disk, is_replaced_by_a_spare_like_a_hung_disk) {
  bootstrap(1);
  for (const bool hangs : {false, true}) {
    const auto victim = cluster_.follower();
    hangs ? cluster_.world.hang(victim, true) : slow_down(victim);
    write_for(8);
    EXPECT_NE(cluster_.position(cluster_.id(victim)), "member/voter") << hangs;
    slow_down(victim, 0);
    write_for(8);
  }
}

TEST_F(a_slow_disk, is_the_last_choice_of_a_stopping_leader) {
  bootstrap(0);
  const auto leader = cluster_.leader();
  const auto follower = cluster_.follower();
  slow_down(follower);
  write_for(5);
  cluster_.world.crash(3 - follower - leader, true);
  slow_down(follower, 0);
  cluster_.world.run_for(sim::ms(400));
  ASSERT_TRUE(is_slow(follower));
  ASSERT_EQ(cluster_.leader(), leader);
  cluster_.world.stop(leader);
  EXPECT_TRUE(cluster_.comes_true([&] {
    return cluster_.world.at(follower).core()->current_status().role == raft::role_kind::leader;
  }));
}

TEST_F(a_slow_disk, that_every_quorum_needs_keeps_serving) {
  bootstrap(0);
  const auto follower = cluster_.follower();
  cluster_.world.crash(3 - follower - cluster_.leader(), true);
  slow_down(follower);
  write_for(10);
  EXPECT_TRUE(serves_reads(follower));
}

TEST_F(a_slow_disk, on_every_node_moves_nothing) {
  bootstrap(1);
  const auto leader = cluster_.leader();
  const auto members = cluster_.nodes().members();
  for (std::size_t node = 0; node < 4; ++node)
    slow_down(node, sim::ms(150 + 30 * node));
  for (int second = 0; second < 15; ++second) {
    write_for(1);
    for (std::size_t node = 0; node < 4; ++node)
      ASSERT_FALSE(is_slow(node)) << node;
  }
  EXPECT_EQ(cluster_.leader(), leader);
  EXPECT_EQ(cluster_.nodes().members(), members);
}

} // namespace
} // namespace quorate::driver
