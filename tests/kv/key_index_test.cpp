#include "runtime/kv/key_index.hpp"

#include "runtime/base/random.hpp"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

namespace quorate::kv {
namespace {

using map = std::map<std::string, int, std::less<>>;
using map_index = key_index<map::iterator>;

/// A map and its table, which must never differ.
struct indexed_map {
  map content;
  map_index known;

  void insert(const std::string& key) {
    const auto [place, added] = content.try_emplace(key, 0);
    if (added)
      known.insert(place);
  }
  void erase(const std::string& key) {
    const auto place = content.find(key);
    if (place == content.end())
      return;
    known.erase(place);
    content.erase(place);
  }
  bool knows(const std::string& key) const {
    const auto found = known.find(key);
    return found && (*found)->first == key;
  }
};

TEST(a_key_index, finds_nothing_while_empty) {
  const map_index nothing;
  EXPECT_FALSE(nothing.find("a"));
  EXPECT_TRUE(nothing.has_all_keys());
}

TEST(a_key_index, finds_the_remaining_keys_after_it_has_shrunk) {
  constexpr int key_count = 220'000;
  indexed_map x;
  for (int key = 0; key < key_count; ++key)
    x.insert(std::to_string(key));
  for (int key = 1'000; key < key_count; ++key)
    x.erase(std::to_string(key));
  for (int key = 0; key < 2'000; ++key)
    EXPECT_EQ(x.knows(std::to_string(key)), key < 1'000) << key;
}

TEST(a_key_index, knows_what_its_map_has_after_any_changes) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    base::random draw{seed};
    indexed_map x;
    const auto keys = draw.between(1, 3'000);
    for (int i = 0; i < 20'000; ++i) {
      const auto key = std::to_string(draw.below(keys));
      if (draw.chance(50))
        x.insert(key);
      else
        x.erase(key);
    }
    ASSERT_TRUE(x.known.has_all_keys());
    for (std::uint64_t i = 0; i < keys; ++i) {
      const auto key = std::to_string(i);
      ASSERT_EQ(x.knows(key), x.content.count(key) != 0) << "seed " << seed << ", key " << key;
    }
  }
}

TEST(a_key_index, knows_a_hundred_thousand_keys) {
  indexed_map x;
  for (int i = 0; i < 100'000; ++i)
    x.insert("key-" + std::to_string(i));
  EXPECT_TRUE(x.known.has_all_keys());
  for (int i = 0; i < 100'000; ++i)
    ASSERT_TRUE(x.knows("key-" + std::to_string(i)));
}

/// Keys whose places in the table are all the same, up to a size of the table.
std::vector<std::string> colliding_keys(std::size_t count) {
  std::vector<std::string> out;
  for (std::uint64_t i = 0; out.size() < count; ++i) {
    auto key = std::to_string(i);
    base::hasher of;
    of.add(key);
    const auto part = (of.value() >> 32) % map_index::partition_count;
    if (part == 0 && (of.value() & 0x3ff) == 7)
      out.push_back(std::move(key));
  }
  return out;
}

TEST(a_key_index, admits_that_it_doesnt_know_keys_that_collide) {
  const auto keys = colliding_keys(map_index::probes_max + 10);
  indexed_map x;
  for (const auto& key : keys)
    x.insert(key);
  EXPECT_FALSE(x.known.has_all_keys())
    << "or each search would take as long as there are such keys";
  std::size_t known = 0;
  for (const auto& key : keys)
    known += x.knows(key) ? 1 : 0;
  EXPECT_GE(known, map_index::probes_max / 2);
  EXPECT_LT(known, keys.size());
  for (const auto& key : keys)
    x.erase(key);
  EXPECT_TRUE(x.known.has_all_keys());
  for (const auto& key : keys)
    EXPECT_FALSE(x.knows(key));
}

} // namespace
} // namespace quorate::kv
