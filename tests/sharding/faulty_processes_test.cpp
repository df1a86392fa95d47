// A faulty process, caller or coordinator must not disturb the rest of a set.
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/reachability.hpp"
#include "tests/sharding/world.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace quorate::sharding {
namespace {

class shard_set_fault_test : public ::testing::Test {
protected:
  /// Starts a process and lets it join, so that processes join in the order in which they are
  /// added.
  process& add_process(const std::string& name, std::uint32_t weight = 1) {
    auto& added = world_.start(name, weight);
    world_.run_for(1'000);
    return added;
  }
  bool run_until_shard_count(const process& owner, std::size_t shards, std::uint64_t within_ms) {
    return world_.run_until([&] { return owner.running_shards().size() == shards; }, within_ms)
      .has_value();
  }

  world world_{1, {16, 60'000, 0, {}}};
  const shard_keys keys_{"jobs"};
};

TEST_F(shard_set_fault_test, gives_a_failing_process_single_shards_until_it_recovers) {
  const auto& healthy = add_process("healthy");
  auto& broken = world_.start("broken");
  broken.set_callbacks_fail(true);
  world_.run_for(5'000);
  ASSERT_EQ(healthy.running_shards().size(), 16U);
  const auto begins = world_.shard_start_count();
  EXPECT_FALSE(run_until_shard_count(healthy, 14, 600'000));
  EXPECT_LE(world_.shard_start_count() - begins, 2U * 6) << "a few trials, each there and back";
  broken.set_callbacks_fail(false);
  EXPECT_TRUE(run_until_shard_count(broken, 8, 301'000));
}

TEST_F(shard_set_fault_test, doesnt_wait_for_a_full_store_in_a_shutdown) {
  auto& only = add_process("only");
  ASSERT_EQ(only.running_shards().size(), 16U);
  world_.fill_disk();
  only.drain();
  EXPECT_FALSE(only.participant_state().is_shutdown_stalled());
  EXPECT_TRUE(
    world_.run_until([&] { return only.participant_state().is_shutdown_stalled(); }, 2'000));
  EXPECT_TRUE(only.running_shards().empty());
}

TEST_F(shard_set_fault_test, keeps_trying_its_only_process) {
  auto& only = world_.start("only");
  only.set_callbacks_fail(true);
  world_.run_for(600'000);
  only.set_callbacks_fail(false);
  world_.run_for(11'000);
  EXPECT_EQ(only.running_shards().size(), 16U);
}

TEST_F(shard_set_fault_test, hands_shards_off_while_its_coordinator_is_dead) {
  add_process("observer", 0);
  add_process("second observer", 0);
  auto& leaving = add_process("leaving");
  const auto& staying = add_process("staying");
  world_.kill("observer");
  world_.kill("second observer");
  leaving.drain();
  EXPECT_TRUE(run_until_shard_count(staying, 16, 2'200)) << world_.dump_store();
}

TEST_F(shard_set_fault_test, moves_shards_away_from_an_unreachable_process_and_back) {
  auto& caller = add_process("caller");
  const auto& owner = add_process("owner");
  caller.apply_participant_event(
    [&](participant& x) { x.set_reachable(caller.joined_set_id(), "owner", "", false); });
  EXPECT_TRUE(run_until_shard_count(caller, 16, 100));
  caller.apply_participant_event(
    [&](participant& x) { x.set_reachable(caller.joined_set_id(), "owner", "", true); });
  EXPECT_TRUE(run_until_shard_count(owner, 8, 100));
}

TEST(reports_of_unreachable_owners, exclude_at_most_half_and_ignore_an_isolated_caller) {
  using names = std::set<std::string>;
  const names owners{"a", "b", "c"};
  const std::pair a{"a", route_kind::none};
  const std::pair b{"b", route_kind::none};
  const std::pair c{"c", route_kind::none};
  const std::pair relayed_a{"a", route_kind::relayed};
  EXPECT_EQ(unreachable_owners({{"b", {relayed_a}}}, owners), names{});
  EXPECT_EQ(unreachable_owners({{"b", {relayed_a}}, {"c", {relayed_a}}}, owners), names{"a"});
  EXPECT_EQ(unreachable_owners({{"web", {a}}}, owners), names{"a"});
  EXPECT_EQ(unreachable_owners({{"web", {a, b}}}, owners), names{});
  EXPECT_EQ(unreachable_owners({{"a", {c}}, {"b", {a}}, {"c", {a}}}, owners), names{"a"});
  EXPECT_EQ(unreachable_owners({{"web", {a}}}, {"a"}), names{});
}

TEST_F(shard_set_fault_test, gives_an_evicted_process_nothing_until_it_is_readmitted) {
  const auto& evicted = add_process("evicted");
  const auto& other = add_process("other");
  world_.write(txns::put(keys_.eviction_key("evicted"), {}));
  EXPECT_TRUE(run_until_shard_count(other, 16, 100));
  EXPECT_FALSE(run_until_shard_count(evicted, 1, 600'000));
  world_.write(txns::erase(keys_.eviction_key("evicted")));
  EXPECT_TRUE(run_until_shard_count(evicted, 8, 100));
}

TEST_F(shard_set_fault_test, replaces_fencing_tokens_only_if_a_restored_store_disagrees) {
  auto& owner = add_process("owner");
  const auto before = owner.running_shards().at(3);
  owner.fail_watches_as_compacted();
  EXPECT_FALSE(run_until_shard_count(owner, 15, 1'000));
  world_.write(txns::erase(keys_.ownership_key(3)));
  world_.write(txns::put(keys_.ownership_key(3), "owner", before.lease));
  owner.fail_watches_as_compacted();
  world_.run_for(1'000);
  ASSERT_EQ(owner.running_shards().size(), 16U);
  EXPECT_GT(owner.running_shards().at(3).token, before.token);
}

TEST_F(shard_set_fault_test, refuses_another_layout_while_the_process_waits_for_its_name) {
  add_process("restarted");
  const auto refusal_for = [this](shard_layout layout) {
    shard_options options;
    options.name = "jobs";
    options.shard_count = layout.count;
    options.hash = layout.hash;
    shard_owner successor{options, "restarted"};
    world_.store().execute(kv::lease_grant{lease_id{5}, 9'000});
    successor.set_lease(lease_id{5}, name_registration_state::taken, 0);
    auto change = std::get<kv::change>(successor.next_request(0).value().content);
    successor.on_reply(kv::store_reply{world_.store().execute(std::move(change))}, 0);
    return successor.layout_mismatch_error().code;
  };
  EXPECT_EQ(refusal_for({12}), errc::none) << "the only member may change the layout";
  add_process("other");
  EXPECT_EQ(refusal_for({12}), errc::invalid_argument);
  EXPECT_EQ(refusal_for({16, shard_hash::mixed}), errc::invalid_argument);
  EXPECT_EQ(refusal_for({16}), errc::none);
}

TEST(the_mixed_hash, spreads_keys_with_repeated_parts_and_never_changes) {
  constexpr shard_layout layout{64, shard_hash::mixed};
  constexpr int keys = 20'000;
  std::vector<int> sizes(layout.count);
  for (int i = 0; i < keys; ++i)
    ++sizes.at(layout.shard_of("tenant/" + std::to_string(i) + "/db/" + std::to_string(i)));
  EXPECT_LT(*std::max_element(sizes.begin(), sizes.end()), keys / 64 * 5 / 4);
  EXPECT_GT(*std::min_element(sizes.begin(), sizes.end()), keys / 64 * 3 / 4);
  EXPECT_EQ(hash_position_of("ann"), 0x6ef4c3abU);
  EXPECT_EQ(to_text(layout), "64 mixed");
  EXPECT_FALSE(parse_layout("64 unknown"));
}

} // namespace
} // namespace quorate::sharding
