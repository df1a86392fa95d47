// When a fenced host loses its lease before the TTL, and when a process keeps its lease.
#include "runtime/kv/key_ranges.hpp"
#include "tests/sharding/world.hpp"

#include <gtest/gtest.h>

namespace quorate::sharding {
namespace {

class fenced_hosts : public testing::Test {
protected:
  static constexpr std::uint64_t ttl_ms = 60'000;

  process& start(const std::string& name, bool is_fenced = true, const std::string& address = {}) {
    shard_options options;
    options.name = "jobs";
    options.shard_count = 12;
    options.address = address.empty() ? name : address;
    options.is_fenced = is_fenced;
    return sim.start(name, options);
  }
  bool is_balanced_within(std::uint64_t ms) {
    return sim.run_until([this] { return sim.are_shards_balanced(); }, ms).has_value();
  }
  void start_three(bool is_first_fenced = true) {
    start("a", is_first_fenced);
    sim.run_for(100); // The first process is the coordinator.
    start("b");
    start("c");
    ASSERT_TRUE(is_balanced_within(2'000));
  }
  void disconnect_first() {
    for (const auto* name : {"b", "c"})
      sim.process_named(name).lose_connection("a");
  }
  lease_id lease_of(const std::string& key) {
    const auto found = sim.store().range({kv::single_key(key)}).value();
    return found.records.empty() ? lease_id{} : found.records.front().lease;
  }

  world sim{1, {12, ttl_ms, 0, {}}};
  const shard_keys keys{"jobs"};
};

TEST_F(fenced_hosts, take_over_from_a_dead_host_and_leave_its_process_lease_alone) {
  start_three();
  sim.kill("a");
  disconnect_first();
  EXPECT_TRUE(is_balanced_within(700));
  EXPECT_TRUE(lease_of(key_of_process("a")));
}

TEST_F(fenced_hosts, wait_for_the_lease_of_an_earlier_release) {
  start_three(false);
  sim.kill("a");
  disconnect_first();
  start("a");
  EXPECT_FALSE(is_balanced_within(ttl_ms / 2));
  EXPECT_TRUE(sim.process_named("a").running_shards().empty());
  EXPECT_TRUE(sim.run_until(
    [&] { return lease_of(keys.member_key("a")) == lease_of(keys.host_key("a")); }, ttl_ms));
}

TEST_F(fenced_hosts, move_no_shard_for_one_cut_link) {
  start_three();
  const auto starts = sim.shard_start_count();
  auto& caller = sim.process_named("b");
  caller.lose_connection("a");
  sim.process_named("a").lose_connection("b");
  sim.run_for(120'000);
  EXPECT_EQ(sim.shard_start_count(), starts);
  const auto shard = sim.process_named("a").running_shards().begin()->first;
  EXPECT_EQ(caller.participant_state().owners(caller.joined_set_id())->find(shard)->relay,
            (host_endpoint{"c", "c"}));
}

TEST_F(fenced_hosts, take_the_shards_of_a_live_host_that_no_peer_reaches_by_a_hand_off) {
  start_three();
  const auto lease = lease_of(keys.host_key("a"));
  disconnect_first();
  sim.run_for(2'500);
  EXPECT_EQ(sim.process_named("b").running_shards().size(), 6U);
  EXPECT_EQ(lease_of(keys.host_key("a")), lease);
}

TEST_F(fenced_hosts, replace_their_predecessor_without_a_peer) {
  start("a");
  ASSERT_TRUE(is_balanced_within(1'000));
  sim.kill("a");
  start("a");
  EXPECT_TRUE(is_balanced_within(100));
}

TEST_F(fenced_hosts, check_a_predecessor_at_another_address_before_they_replace_it) {
  start("a");
  ASSERT_TRUE(is_balanced_within(1'000));
  sim.kill("a");
  auto& successor = start("a", true, "elsewhere");
  EXPECT_FALSE(is_balanced_within(5'000));
  successor.lose_connection("a");
  EXPECT_TRUE(is_balanced_within(1'000));
}

TEST_F(fenced_hosts, give_way_to_a_copy_of_themselves) {
  const auto& original = start("a");
  ASSERT_TRUE(is_balanced_within(1'000));
  const lease_id copy{7};
  sim.store().execute(kv::change{kv::lease_revocation{lease_of(keys.host_key("a"))}});
  sim.store().execute(kv::change{kv::lease_grant{copy, ttl_ms}});
  sim.write(txns::put(keys.host_key("a"), "a", copy));
  sim.run_for(100);
  EXPECT_TRUE(original.running_shards().empty());
  sim.run_for(10'000);
  EXPECT_EQ(lease_of(keys.host_key("a")), copy);
}

TEST(host_monitors, connect_to_three_successors_and_skip_a_suspect) {
  host_monitor monitor{{"198", "198"}};
  for (std::uint64_t number = 100; number < 200; ++number) {
    kv::record host;
    host.value = std::to_string(number);
    host.lease = lease_id{number};
    monitor.on_host_changed(std::to_string(number), host);
  }
  using hosts = std::vector<host_endpoint>;
  EXPECT_EQ(monitor.take_effects(monitor_scope::successors, 1).connections_to_open,
            (hosts{{"199", "199"}, {"100", "100"}, {"101", "101"}}));
  monitor.on_connection_event("100", connection_event::silent, 2);
  const auto effects = monitor.take_effects(monitor_scope::successors, 2);
  EXPECT_EQ(effects.connections_to_open, (hosts{{"102", "102"}}));
  EXPECT_EQ(effects.suspects.at(0).lease, lease_id{100});
}

} // namespace
} // namespace quorate::sharding
