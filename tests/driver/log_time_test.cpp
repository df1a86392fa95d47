// The time that leaders stamp entries with goes on through changes of leader.
#include "runtime/storage/memory_store.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <memory>

namespace quorate::driver {
namespace {

std::uint64_t log_time_ms(const cluster& c, std::size_t node) {
  return c.world.at(node).node->state_machine()->log_time_ms();
}

TEST(log_time, goes_on_from_what_a_leader_applies_after_its_election) {
  cluster c;
  c.found(3);
  const auto old = c.leader();
  const auto begin = log_time_ms(c, old);
  c.world.run_for(sim::seconds(10));
  // A stamp of now, which the others have in their logs, and don't know to be committed.
  const auto last = c.world.at(old).core()->current_status().last_log_position.index;
  c.world.ask(old, kv::request{kv::open_session_request{}}, {});
  ASSERT_TRUE(c.comes_true([&] {
    for (std::size_t i = 0; i < 3; ++i)
      if (c.world.at(i).core()->current_status().last_log_position.index == last)
        return false;
    return true;
  }));
  c.world.crash(old, false);
  ASSERT_TRUE(c.comes_true([&] { return c.world.leader().has_value(); }));
  c.world.run_for(sim::seconds(5));
  ASSERT_EQ(c.put("a", "1").outcome, errc::none);
  EXPECT_GE(log_time_ms(c, c.leader()), begin + 14'900);
  EXPECT_LE(log_time_ms(c, c.leader()), begin + 17'000);
}

/// A node alone, whose disk does at once what it is asked.
class a_lone_node : public testing::Test {
public:
  a_lone_node() {
    from.name = "n1";
    from.cluster_name = "shop";
    from.address = "n1:1";
    storage::memory_store disk;
    node = driver::start(from, disk.load().value(), base::random{1}, now_ms).value();
    node->request(request_token{1}, membership::provision_request{});
  }
  bool is_elected() const {
    return node->raft_core() != nullptr
           && node->raft_core()->current_status().role == raft::role_kind::leader;
  }
  void write_all() {
    const auto todo = node->take_effects();
    for (const auto& batch : todo.writes)
      node->on_persisted({batch.sequence, {}, 0, false});
  }

  options from;
  std::uint64_t now_ms = 1'000'000; ///< The process has run for a while.
  std::unique_ptr<driver> node;
};

TEST_F(a_lone_node, stamps_what_arrives_together_with_its_election_by_log_time) {
  for (int i = 0; i < 1'000 && !is_elected(); ++i) {
    node->tick(now_ms += from.tick_ms);
    write_all();
  }
  ASSERT_TRUE(is_elected());
  ASSERT_FALSE(node->is_established_leader()) << "it hasn't had a turn since";
  node->request(request_token{2}, kv::request{kv::open_session_request{}});
  for (int i = 0; i < 5; ++i)
    write_all();
  ASSERT_EQ(node->state_machine()->store().current_revision().value, 1U) << "nothing is written";
  EXPECT_TRUE(node->is_established_leader());
  EXPECT_LT(node->state_machine()->log_time_ms(), 1'000U);
}

} // namespace
} // namespace quorate::driver
