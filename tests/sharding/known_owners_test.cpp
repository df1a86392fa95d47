// Tests how shard owners are derived from a set's keys.
#include "runtime/sharding/known_owners.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sharding {
namespace {

class known_owners_test : public ::testing::Test {
protected:
  using shard_numbers = std::vector<std::uint32_t>;
  using change = client_side::range_cache::change;

  static change make_put_change(std::string key, std::string value, std::uint64_t created) {
    kv::record now;
    now.key = key;
    now.value = std::move(value);
    now.create_revision = now.mod_revision = revision{created};
    return {std::move(key), std::move(now)};
  }
  change make_member_change(const std::string& process, std::string address) const {
    return make_put_change(keys_.member_key(process), to_text({1, std::move(address), "hello"}), 5);
  }

  shard_keys keys_{"jobs"};
  known_owners owners_{"jobs", 8};
};

TEST_F(known_owners_test, has_the_owners_address_value_and_token) {
  EXPECT_EQ(owners_.on_change({make_put_change(keys_.ownership_key(3), "n/1", 7),
                               make_member_change("n/1", "host1:1")}),
            shard_numbers{3});
  const auto found = owners_.find(3);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->process, "n/1");
  EXPECT_EQ(found->address, "host1:1");
  EXPECT_EQ(found->user_data, "hello");
  EXPECT_EQ(found->token, revision{7});
  EXPECT_FALSE(owners_.find(4));
}

TEST_F(known_owners_test, removes_the_owner_of_a_released_shard) {
  owners_.on_change({make_put_change(keys_.ownership_key(3), "n1", 7)});
  EXPECT_EQ(owners_.on_change({{keys_.ownership_key(3), std::nullopt}}), shard_numbers{3});
  EXPECT_FALSE(owners_.find(3));
}

TEST_F(known_owners_test, reports_all_shards_of_a_member_whose_address_changes) {
  owners_.on_change({make_member_change("n1", "host1:1"),
                     make_put_change(keys_.ownership_key(1), "n1", 7),
                     make_put_change(keys_.ownership_key(2), "n2", 8),
                     make_put_change(keys_.ownership_key(5), "n1", 9)});
  EXPECT_EQ(owners_.on_change({make_member_change("n1", "host1:2")}), (shard_numbers{1, 5}));
  EXPECT_EQ(owners_.find(5)->address, "host1:2");
}

TEST_F(known_owners_test, has_no_address_for_an_invalid_member_value) {
  owners_.on_change({make_put_change(keys_.ownership_key(1), "n1", 7),
                     make_put_change(keys_.member_key("n1"), "nonsense", 7)});
  ASSERT_TRUE(owners_.find(1));
  EXPECT_EQ(owners_.find(1)->address, "");
}

TEST_F(known_owners_test, ignores_out_of_range_shards_and_unrelated_keys) {
  EXPECT_TRUE(owners_
                .on_change({make_put_change(keys_.ownership_key(8), "n1", 7),
                            make_put_change("other", "n1", 7)})
                .empty());
  EXPECT_FALSE(owners_.find(8));
}

} // namespace
} // namespace quorate::sharding
