// Calls that a process makes to itself, as one of those that share shards.
#include "runtime/client/sharding/calls/shard_calls.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::calls {
namespace {

class a_process_that_asks_itself : public ::testing::Test {
protected:
  a_process_that_asks_itself() {
    calls_.set_owner(0, owner_endpoint{"n1", "host1:1", revision{70}}, 0);
  }
  void hold() {
    calls_.inbound().set_valid_until(10'000);
    calls_.inbound().prepare(0, revision{70});
    calls_.inbound().begin(0, revision{70});
  }
  wire::call_id start(const std::string& key) {
    const auto out = calls_.outbound().start({0, key, {}, 1'000, {}}, 0);
    return out ? *out : wire::call_id{};
  }

  shard_calls calls_{{"carts", 1}, {"carts", {1}}, "n1"};
};

TEST_F(a_process_that_asks_itself, needs_no_connection) {
  hold();
  const auto call = start("a");
  auto news = calls_.take_effects(0);
  EXPECT_TRUE(news.connect.empty());
  EXPECT_TRUE(news.sent.empty());
  const auto started = calls_.inbound().next_call(0);
  ASSERT_TRUE(started);
  calls_.inbound().handled(started->id, {shared_bytes{"done"}}, 1);
  news = calls_.take_effects(1);
  EXPECT_TRUE(news.replies.empty());
  ASSERT_EQ(news.completed.size(), 1U);
  EXPECT_EQ(news.completed.front().id, call);
  EXPECT_EQ(news.completed.front().outcome->view(), "done");
}

/// The log says that it holds the shard before its user has begun it.
TEST_F(a_process_that_asks_itself, waits_until_its_user_has_begun_the_shard) {
  start("a");
  start("a");
  EXPECT_TRUE(calls_.take_effects(0).completed.empty());
  EXPECT_FALSE(calls_.inbound().next_call(0));
  hold();
  const auto next_ms = calls_.due_ms();
  ASSERT_LT(next_ms, 100U);
  calls_.tick(next_ms);
  const auto news = calls_.take_effects(next_ms);
  EXPECT_TRUE(calls_.inbound().next_call(next_ms));
  EXPECT_FALSE(calls_.inbound().next_call(next_ms));
  EXPECT_TRUE(news.completed.empty());
}

} // namespace
} // namespace quorate::calls
