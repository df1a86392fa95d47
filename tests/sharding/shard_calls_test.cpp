// Tests calls from a process to its own shards, and relayed calls.
#include "runtime/sharding/calls/shard_calls.hpp"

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

/// The process `a` calls the owner `c` through `b`.
class relayed_shard_call : public ::testing::Test {
protected:
  relayed_shard_call() {
    route(caller_, "b", true);
  }
  static void route(shard_calls& from, const std::string& to, bool is_relay) {
    from.outbound().on_connection_opened(to, 0);
    from.set_owner(0, owner_endpoint{to, to, revision{70}, is_relay}, 0);
  }
  wire::call_id call_through_relay() {
    const auto id = caller_.outbound().start({0, "key", "input", 1'000, {}}, 0).value();
    relay_.on_request(caller_id{1}, id, caller_.take_effects(0).calls_to_send.at(0).message.content,
                      0);
    return id;
  }

  shard_calls caller_{{"carts", 1}, {"carts", {1}}, "a"};
  shard_calls relay_{{"carts", 100}, {"carts", {1}}, "b"};
};

TEST_F(relayed_shard_call, is_not_overtaken_when_the_link_heals) {
  route(relay_, "c", false);
  const auto id = call_through_relay();
  const auto sent = relay_.take_effects(0).calls_to_send.at(0).message;
  EXPECT_EQ(sent.content.input.view(), "input");
  EXPECT_FALSE(sent.content.needs_relay);
  route(caller_, "c", false);
  ASSERT_TRUE(caller_.outbound().start({0, "key", "later", 1'000, {}}, 0));
  EXPECT_TRUE(caller_.take_effects(0).calls_to_send.empty());
  relay_.outbound().on_reply(sent.id, {shared_bytes{"done"}}, 0);
  const auto relayed = relay_.take_effects(0).replies.at(0).message;
  EXPECT_EQ(relayed.id, id);
  caller_.outbound().on_reply(id, relayed.content, 0);
  const auto effects = caller_.take_effects(0);
  EXPECT_EQ(effects.completed_calls.at(0).outcome->view(), "done");
  EXPECT_EQ(effects.calls_to_send.at(0).address, "c");
}

TEST_F(relayed_shard_call, uses_no_second_relay) {
  route(relay_, "a", true);
  call_through_relay();
  const auto effects = relay_.take_effects(0);
  EXPECT_TRUE(effects.calls_to_send.empty());
  EXPECT_EQ(std::get<error>(effects.replies.at(0).message.content.content).code, errc::unreachable);
}

TEST_F(relayed_shard_call, is_dropped_if_its_caller_disconnects_while_it_waits) {
  call_through_relay();
  relay_.on_disconnect(caller_id{1});
  route(relay_, "c", false);
  EXPECT_TRUE(relay_.take_effects(0).calls_to_send.empty());
}

} // namespace
} // namespace quorate::calls
