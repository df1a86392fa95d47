// Callers whose shard count differs from that of the hosts. Each client counts as a process.
#include "quorate/quorate.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

namespace quorate {

namespace {

struct subtotal {
  using reply = int;
  int value = 0;
  QUORATE_SCHEMA("subtotal", 1, value)
};

class callers : public testing::Test {
protected:
  result<durable_entities> join_as_host(std::uint32_t count) {
    durable_behavior<subtotal> behavior;
    behavior.on<subtotal>(
      [](auto& self, const subtotal& x) { return self.state().value += x.value; });
    durable_options options;
    options.shards.count = count;
    return durable_entities::join(cluster.client(), "set", behavior, options);
  }
  /// Increments entities in many shards, and expects each to reach `total`.
  static void increment_all(const durable_entities& caller, int total) {
    for (int i = 0; i < 20; ++i) {
      const auto reply = caller.request(std::to_string(i), subtotal{1}, {std::to_string(total)});
      ASSERT_TRUE(reply) << to_string(reply.error());
      EXPECT_EQ(*reply, total);
    }
  }

  local_cluster cluster = start_single_node();
};

TEST_F(callers, adopt_the_count_of_running_hosts) {
  const auto host = join_as_host(128).value();
  const auto caller = durable_entities::connect(cluster.client(), "set").value();
  EXPECT_EQ(caller.sharding().shard_of("key"), host.sharding().shard_of("key"));
  increment_all(caller, 1);
}

TEST_F(callers, follow_each_change_of_the_count_with_their_waiting_requests) {
  const auto caller = durable_entities::connect(cluster.client(), "set").value();
  int total = 0;
  for (const std::uint32_t count : {128U, 8U, 64U}) {
    const auto reply = std::make_shared<std::promise<result<int>>>();
    caller.request("waits", subtotal{1}, {std::to_string(count)},
                   [reply](const result<int>& x) { reply->set_value(x); });
    const auto host = join_as_host(count);
    ASSERT_TRUE(host) << to_string(host.error());
    EXPECT_EQ(reply->get_future().get().value_or(0), ++total);
    increment_all(caller, total);
    EXPECT_TRUE(wait_until([&] { return static_cast<bool>(caller.sharding().check_joined()); }));
  }
}

TEST_F(callers, with_a_fixed_count_fail_with_the_count_of_the_hosts) {
  shards_options options;
  options.weight = 0;
  const auto caller = shards::join(cluster.client(), "set", {}, options).value();
  auto waiting = caller.async_call("key", "");
  const auto host = shards::join(cluster.client(), "set", {}, {8});
  ASSERT_TRUE(host) << to_string(host.error());
  EXPECT_FALSE(waiting.get());
  ASSERT_TRUE(wait_until([&] {
    const auto member = caller.check_joined();
    return !member && member.error().code == errc::invalid_argument;
  }));
  EXPECT_THAT(caller.call("key", "").error().message, testing::HasSubstr("share 8 shards"));
  EXPECT_FALSE(shards::join(cluster.client(), "set", {}, options));
}

} // namespace

} // namespace quorate
