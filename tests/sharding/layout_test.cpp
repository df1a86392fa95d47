// Tests that the hosts determine a set's layout, and that callers (weight 0) follow it or yield.
#include "runtime/kv/txn_builder.hpp"
#include "tests/base/seeds.hpp"
#include "tests/sharding/world.hpp"

#include <gtest/gtest.h>

namespace quorate::sharding {
namespace {

shard_options host_with(std::uint32_t count) {
  shard_options out;
  out.name = "jobs";
  out.shard_count = count;
  return out;
}

shard_options caller_with(std::uint32_t count, bool follows) {
  auto out = host_with(count);
  out.weight = 0;
  out.follows_shard_count = follows;
  return out;
}

const shard_owner& membership_of(const process& x) {
  return *x.participant_state().find_shard_owner(x.joined_set_id());
}

bool is_refused_for_layout(const process& x) {
  return membership_of(x).layout_mismatch_error().code == errc::invalid_argument;
}

bool becomes_member(world& sim, const process& x, std::uint32_t count) {
  const auto is_member = [&] {
    return membership_of(x).join_revision() && membership_of(x).shard_count() == count
           && x.participant_state().shard_count(x.joined_set_id()) == count;
  };
  return sim.run_until(is_member, 120'000).has_value();
}

bool comes_to_own(world& sim, const process& x, std::size_t count) {
  return sim.run_until([&] { return x.running_shards().size() == count; }, 120'000).has_value();
}

void stop_host(world& sim, const std::string& name) {
  auto& host = sim.process_named(name);
  host.drain();
  ASSERT_TRUE(sim.run_until([&] { return host.is_drained(); }, 120'000));
  sim.kill(name);
}

TEST(a_following_caller, adopts_each_count_of_the_hosts_despite_lost_replies) {
  for (std::uint64_t seed = 1; seed <= base::scaled(100); ++seed) {
    SCOPED_TRACE(seed);
    world_options options;
    options.lost_reply_percent = seed % 2 * 5;
    world sim{seed, options};
    const auto& caller = sim.start("caller", caller_with(8, true));
    for (const std::uint32_t count : {16U, 4U, 32U}) {
      sim.run_for(sim.rng().below(10));
      const auto name = "host" + std::to_string(count);
      ASSERT_TRUE(comes_to_own(sim, sim.start(name, host_with(count)), count)) << sim.dump_store();
      ASSERT_TRUE(becomes_member(sim, caller, count)) << sim.dump_store();
      stop_host(sim, name);
    }
  }
}

TEST(a_following_caller, keeps_the_stored_count_while_the_hosts_are_down) {
  world sim{1, {}};
  ASSERT_TRUE(comes_to_own(sim, sim.start("host", host_with(16)), 16));
  stop_host(sim, "host");
  EXPECT_TRUE(becomes_member(sim, sim.start("caller", caller_with(8, true)), 16));
}

TEST(a_following_caller, is_refused_for_another_hash) {
  world sim{1, {}};
  ASSERT_TRUE(comes_to_own(sim, sim.start("host", host_with(16)), 16));
  auto options = caller_with(16, true);
  options.hash = shard_hash::mixed;
  const auto& caller = sim.start("caller", options);
  EXPECT_TRUE(sim.run_until([&] { return is_refused_for_layout(caller); }, 1'000));
}

TEST(a_caller_with_a_fixed_count, is_refused_until_the_hosts_return_to_its_count) {
  world sim{1, {}};
  const auto& caller = sim.start("caller", caller_with(8, false));
  ASSERT_TRUE(becomes_member(sim, caller, 8));
  ASSERT_TRUE(comes_to_own(sim, sim.start("host", host_with(16)), 16));
  EXPECT_TRUE(sim.run_until([&] { return is_refused_for_layout(caller); }, 1'000));
  stop_host(sim, "host");
  ASSERT_TRUE(comes_to_own(sim, sim.start("other", host_with(8)), 8));
  EXPECT_TRUE(becomes_member(sim, caller, 8));
}

/// Like a caller of release 0.4.0, these members don't react to a new layout.
TEST(a_host, removes_the_callers_of_the_layout_that_it_replaces) {
  world sim{1, {}};
  const shard_keys keys{"jobs"};
  sim.write(txns::put(keys.layout_key(), std::string{"8"}));
  for (const auto* name : {"a", "host2", "z"})
    sim.write(txns::put(keys.member_key(name), to_text(member_value{})));
  ASSERT_TRUE(comes_to_own(sim, sim.start("host", host_with(16)), 16));
  EXPECT_EQ(sim.dump_store().find("= 0 - "), std::string::npos) << sim.dump_store();
}

TEST(a_host, is_refused_while_a_draining_host_owns_a_shard) {
  world sim{1, {}};
  const shard_keys keys{"jobs"};
  sim.write(txns::put(keys.layout_key(), std::string{"8"}));
  sim.write(txns::put(keys.member_key("draining"), to_text(member_value{})));
  sim.write(txns::put(keys.ownership_key(3), std::string{"draining"}));
  const auto& host = sim.start("host", host_with(16));
  EXPECT_TRUE(sim.run_until([&] { return is_refused_for_layout(host); }, 1'000));
}

TEST(a_host, restarts_with_another_count_after_a_crash_although_a_caller_is_a_member) {
  world sim{1, {}};
  ASSERT_TRUE(comes_to_own(sim, sim.start("host", host_with(16)), 16));
  const auto& caller = sim.start("caller", caller_with(16, true));
  ASSERT_TRUE(becomes_member(sim, caller, 16));
  sim.kill("host");
  EXPECT_TRUE(comes_to_own(sim, sim.start("host", host_with(32)), 32));
  EXPECT_TRUE(becomes_member(sim, caller, 32));
}

} // namespace
} // namespace quorate::sharding
