// Tests the `shard` subcommands.
#include "quorate/shards.hpp"
#include "tests/apps/command_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <thread>

namespace quorate::app {

namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

TEST(shards_verb, shows_the_owner_of_each_shard) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"shard", "ls"}).out,
            "NAME  SHARDS  SETTLED  MOVING  WAITING  PROCESSES\n");
  EXPECT_EQ(quorate.run({"shard", "ls", "feeds"}).code, exit_refused);
  shards_options options;
  options.count = 8;
  options.value = "10.0.0.1:80";
  const auto feeds = shards::join(quorate.nodes().client(), "feeds", {}, options);
  ASSERT_TRUE(feeds);
  while (feeds->owned().size() < 8)
    std::this_thread::sleep_for(1ms);
  EXPECT_THAT(quorate.run({"shard", "ls"}).out,
              HasSubstr("feeds  8       8        0       0        1\n"));
  const auto process = feeds->owner(0)->process;
  const auto shown = quorate.run({"shard", "ls", "feeds"});
  EXPECT_THAT(shown.out, HasSubstr("  WEIGHT  CRASHES  SHARDS  VALUE\n"));
  EXPECT_THAT(shown.out, HasSubstr(process + "  1       0        0-7     10.0.0.1:80\n"));
  const auto object = quorate.run({"shard", "ls", "--json"}).object();
  EXPECT_EQ(object["sets"][0]["shards"][7]["holder"], process);
}

TEST(shard_verbs, locate_a_key_and_evict_its_owner) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"shard", "locate", "feeds", "ann"}).code, exit_refused);
  shards_options options;
  options.count = 8;
  options.hash = shard_hash::mixed;
  const auto wait_for_shards = [](const shards& owner, std::size_t count) {
    while (owner.owned().size() != count)
      std::this_thread::sleep_for(1ms);
  };
  const auto first = shards::join(quorate.nodes().client(), "feeds", {}, options);
  ASSERT_TRUE(first);
  wait_for_shards(*first, 8);
  const auto process = first->owner(0)->process;
  const auto located = quorate.run({"shard", "locate", "feeds", "ann", "--json"}).object();
  EXPECT_EQ(located["shard"], first->shard_of("ann"));
  EXPECT_EQ(located["holder"], process);
  EXPECT_THAT(quorate.run({"shard", "evict", "feeds", "typo"}).err, HasSubstr("no member"));
  EXPECT_THAT(quorate.run({"shard", "evict", "feeds", process}).err, HasSubstr("No other process"));

  const auto second = shards::join(quorate.nodes().client(), "feeds", {}, options);
  ASSERT_TRUE(second);
  EXPECT_EQ(quorate.run({"shard", "evict", "feeds", process, "--json"}).object()["evicted"], true);
  wait_for_shards(*second, 8);
  EXPECT_THAT(quorate.run({"shard", "ls", "feeds"}).out, HasSubstr(process + " is evicted."));
  EXPECT_EQ(quorate.run({"shard", "readmit", "feeds", process}).out, "readmitted.\n");
  wait_for_shards(*first, 4);
  EXPECT_EQ(quorate.run({"shard", "readmit", "feeds", process}).code, exit_refused);
  EXPECT_EQ(quorate.run({"shard", "evict", "feeds", process, "--force"}).code, exit_ok);
  wait_for_shards(*second, 8);
}

} // namespace

} // namespace quorate::app
