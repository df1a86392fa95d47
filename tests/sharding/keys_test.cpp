// Pins the key formats and hashes that all releases and client languages must agree on.
#include "runtime/sharding/keys.hpp"

#include "runtime/base/shard_of.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::sharding {
namespace {

TEST(sharding_keys, have_a_stable_format) {
  const shard_keys keys{"feeds/a%b"};
  EXPECT_EQ(key_of_process("n1"), "_quorate/1/process/n1");
  EXPECT_EQ(keys.layout_key(), "_quorate/1/shards/feeds%2Fa%25b/count");
  EXPECT_EQ(keys.plan_version_key(), "_quorate/1/shards/feeds%2Fa%25b/step");
  EXPECT_EQ(keys.member_key("n/1"), "_quorate/1/shards/feeds%2Fa%25b/member/n%2F1");
  EXPECT_EQ(keys.successor_key("n1"), "_quorate/1/shards/feeds%2Fa%25b/heir/n1");
  EXPECT_EQ(keys.death_count_key("n1"), "_quorate/1/shards/feeds%2Fa%25b/deaths/n1");
  EXPECT_EQ(keys.assignment_key("n1", 17), "_quorate/1/shards/feeds%2Fa%25b/assigned/n1/0017");
  EXPECT_EQ(keys.ownership_key(4'095), "_quorate/1/shards/feeds%2Fa%25b/held/4095");
  EXPECT_EQ(to_text(member_value{3, "10.0.0.1:7400", "a b"}), "3 10.0.0.1:7400 a b");
  EXPECT_EQ(to_text(member_value{3, "", ""}), "3 - ");
}

TEST(sharding_keys, are_parsed_only_if_well_formed) {
  const shard_keys keys{"feeds"};
  const auto assigned = keys.parse(keys.assignment_key("n/1", 17));
  ASSERT_TRUE(assigned);
  EXPECT_EQ(assigned->kind, shard_key_kind::assignment);
  EXPECT_EQ(assigned->process, "n/1");
  EXPECT_EQ(assigned->shard_number, 17U);
  for (const char* other : {"held/17", "held/00017", "held/001x", "assigned/n1", "assigned/n1/",
                            "member/", "member/a/b", "member/a%2", "counts", ""})
    EXPECT_FALSE(keys.parse(keys.prefix() + other)) << other;
  EXPECT_FALSE(keys.parse("feeds/count"));
  for (const char* other : {"", "3", "3 -", "3  a", "x - 1", "-1 - a", "4294967296 - a"})
    EXPECT_FALSE(parse_member_value(other)) << other;
}

TEST(a_key, has_the_same_shard_in_every_build) {
  EXPECT_EQ(shard_of("", 64), 37U);
  EXPECT_EQ(shard_of("customer/17", 64), 26U);
  EXPECT_EQ(shard_of("customer/17", 4'096), 858U);
  EXPECT_EQ(shard_of("\xff", 4'096), 2'926U);
}

} // namespace
} // namespace quorate::sharding
