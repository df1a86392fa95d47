// Shard calls over network connections.
#include "quorate/shards.hpp"
#include "tests/network/files.hpp"
#include "tests/network/network.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

namespace quorate::network {
namespace {

using namespace std::chrono_literals;

shards join_shards(const client& store, const std::string& name, std::uint32_t weight) {
  shards_options options;
  options.count = 4;
  options.weight = weight;
  shard_callbacks callbacks;
  if (weight > 0)
    callbacks.on_call = [name](incoming_call x) {
      x.reply(name + " hears " + std::string{x.caller()} + " say "
              + std::to_string(x.input().size()));
    };
  auto joined = shards::join(store, "work", std::move(callbacks), options);
  EXPECT_TRUE(joined) << (joined ? "" : to_string(joined.error()));
  return std::move(joined).value();
}

TEST(a_call, reaches_the_owner_from_another_node_and_from_a_remote_client) {
  auto nodes = joined_nodes(2);
  const auto owner = join_shards(nodes[0].client(), "n1", 1);
  const auto caller = join_shards(nodes[1].client(), "n2", 0);
  const auto answer = caller.call("a", "four");
  ASSERT_TRUE(answer) << to_string(answer.error());
  EXPECT_EQ(*answer, "n1 hears n2 say 4");
  const auto long_one = caller.call("a", std::string(3 << 20, 'x'));
  ASSERT_TRUE(long_one) << to_string(long_one.error());
  EXPECT_EQ(*long_one, "n1 hears n2 say 3145728");

  auto to = remote_to({nodes[1].address()});
  to.work_name = "reader";
  auto outside = remote_cluster::connect(to);
  ASSERT_TRUE(outside);
  const auto client = join_shards(outside->client(), "reader", 0);
  const auto third = client.call("a", "");
  ASSERT_TRUE(third) << to_string(third.error());
  EXPECT_EQ(*third, "n1 hears reader say 0");
}

TEST(a_call, completes_under_heavy_traffic_in_both_directions) {
  auto nodes = joined_nodes(2);
  shard_callbacks echo;
  echo.on_call = [](incoming_call x) { x.reply(std::string{x.input()}); };
  const auto owner = shards::join(nodes[0].client(), "echo", std::move(echo));
  ASSERT_TRUE(owner);
  shards_options caller_only;
  caller_only.weight = 0;
  const auto caller = shards::join(nodes[1].client(), "echo", {}, caller_only);
  ASSERT_TRUE(caller);
  const std::string input(4'000'000, 'x');
  std::vector<std::future<result<std::string>>> answers;
  for (int i = 0; i < 20; ++i)
    answers.push_back(caller->async_call("key" + std::to_string(i), input, 1min));
  for (auto& each : answers) {
    const auto answer = each.get();
    ASSERT_TRUE(answer) << to_string(answer.error());
    EXPECT_TRUE(*answer == input);
  }
}

TEST(a_call, carries_the_name_in_the_callers_certificate) {
  const certificate_files files;
  std::vector<node> nodes;
  for (const auto* name : {"n1", "n2"}) {
    auto options = options_of(name);
    options.tls = files.make(certificate_role::node, name);
    if (!nodes.empty())
      options.seeds = {nodes.front().address()};
    auto started = node::start(std::move(options));
    ASSERT_TRUE(started) << to_string(started.error());
    if (nodes.empty()) {
      ASSERT_TRUE(started->provision(quick_policy()));
    }
    nodes.push_back(std::move(*started));
    ASSERT_TRUE(nodes.back().wait_until_joined(1min));
  }
  const auto owner = join_shards(nodes[0].client(), "n1", 1);
  const auto caller = join_shards(nodes[1].client(), "n2", 0);
  const auto answer = caller.call("a", "");
  ASSERT_TRUE(answer) << to_string(answer.error());
  EXPECT_EQ(*answer, "n1 hears n2 say 0");

  auto to = remote_to({nodes[1].address()});
  to.tls = files.make(certificate_role::client, "billing");
  to.work_name = "somebody else";
  auto outside = remote_cluster::connect(to);
  ASSERT_TRUE(outside) << to_string(outside.error());
  const auto client = join_shards(outside->client(), "", 0);
  const auto third = client.call("a", "");
  ASSERT_TRUE(third) << to_string(third.error());
  EXPECT_EQ(*third, "n1 hears billing say 0");
}

} // namespace
} // namespace quorate::network
