// Calls that a process makes to itself, as one of those that share shards.
#include "runtime/sharding/calls/shard_calls.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::calls {
namespace {

class a_process_that_asks_itself : public ::testing::Test {
protected:
  a_process_that_asks_itself() {
    calls_.on_holder(7, holder{"n1", "host1:1", revision{70}}, 0);
  }
  void hold() {
    calls_.set_valid_until(10'000);
    calls_.prepare(7, revision{70});
    calls_.begin(7, revision{70});
  }
  wire::call_id start(const std::string& key) {
    const auto out = calls_.start({7, key, {}, 1'000, {}}, 0);
    return out ? *out : wire::call_id{};
  }

  shard_calls calls_{{"carts", 1}, "n1"};
};

TEST_F(a_process_that_asks_itself, needs_no_connection) {
  hold();
  const auto call = start("a");
  auto news = calls_.take_effects(0);
  EXPECT_TRUE(news.connect.empty());
  EXPECT_TRUE(news.sent.empty());
  ASSERT_EQ(news.begun.size(), 1U);
  calls_.handled(news.begun.front().id, {shared_bytes{"done"}}, 1);
  news = calls_.take_effects(1);
  EXPECT_TRUE(news.answers.empty());
  ASSERT_EQ(news.ended.size(), 1U);
  EXPECT_EQ(news.ended.front().id, call);
  EXPECT_EQ(news.ended.front().answer->view(), "done");
}

/// The log says that it holds the shard before its user has begun it.
TEST_F(a_process_that_asks_itself, waits_until_its_user_has_begun_the_shard) {
  start("a");
  start("a");
  EXPECT_TRUE(calls_.take_effects(0).begun.empty());
  hold();
  const auto next_ms = calls_.due_ms();
  ASSERT_LT(next_ms, 100U);
  calls_.tick(next_ms);
  const auto news = calls_.take_effects(next_ms);
  EXPECT_EQ(news.begun.size(), 1U);
  EXPECT_TRUE(news.ended.empty());
}

} // namespace
} // namespace quorate::calls
