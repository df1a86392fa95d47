// Tests calls from a process to its own shards.
#include "runtime/client/sharding/calls/shard_calls.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::calls {
namespace {

class local_shard_call_test : public ::testing::Test {
protected:
  local_shard_call_test() {
    calls_.set_owner(0, owner_endpoint{"n1", "host1:1", revision{70}}, 0);
  }
  void acquire_shard() {
    calls_.inbound().set_lease_valid_until(10'000);
    calls_.inbound().prepare_shard(0, revision{70});
    calls_.inbound().activate_shard(0, revision{70});
  }
  wire::call_id start(const std::string& key) {
    const auto out = calls_.outbound().start({0, key, {}, 1'000, {}}, 0);
    return out ? *out : wire::call_id{};
  }

  shard_calls calls_{{"carts", 1}, {"carts", {1}}, "n1"};
};

TEST_F(local_shard_call_test, needs_no_connection) {
  acquire_shard();
  const auto call = start("a");
  auto effects = calls_.take_effects(0);
  EXPECT_TRUE(effects.connections_to_open.empty());
  EXPECT_TRUE(effects.calls_to_send.empty());
  const auto started = calls_.inbound().next_call(0);
  ASSERT_TRUE(started);
  calls_.inbound().complete_call(started->id, {shared_bytes{"done"}}, 1);
  effects = calls_.take_effects(1);
  EXPECT_TRUE(effects.replies.empty());
  ASSERT_EQ(effects.completed_calls.size(), 1U);
  EXPECT_EQ(effects.completed_calls.front().id, call);
  EXPECT_EQ(effects.completed_calls.front().outcome->view(), "done");
}

/// The store shows the process as owner before its `on_begin` has returned.
TEST_F(local_shard_call_test, waits_until_on_begin_has_returned) {
  start("a");
  start("a");
  EXPECT_TRUE(calls_.take_effects(0).completed_calls.empty());
  EXPECT_FALSE(calls_.inbound().next_call(0));
  acquire_shard();
  const auto next_ms = calls_.due_ms();
  ASSERT_LT(next_ms, 100U);
  calls_.tick(next_ms);
  const auto effects = calls_.take_effects(next_ms);
  EXPECT_TRUE(calls_.inbound().next_call(next_ms));
  EXPECT_FALSE(calls_.inbound().next_call(next_ms));
  EXPECT_TRUE(effects.completed_calls.empty());
}

} // namespace
} // namespace quorate::calls
