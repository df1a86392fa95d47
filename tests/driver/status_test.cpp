// What a node says of itself is true of this moment, and the same at all of them.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::driver {
namespace {

constexpr std::uint64_t history_mib = std::uint64_t{1} << 20;

std::uint64_t number_of(const ops::node_status& x, const std::string& name) {
  for (const auto& each : x.counters)
    if (each.name == name)
      return each.value;
  ADD_FAILURE() << "no counter " << name;
  return 0;
}

class what_a_node_says_of_itself : public testing::Test {
protected:
  ops::node_status status(std::size_t node) const {
    return c_.world.at(node).node->status();
  }
  /// Whether each of the three members names this limit of the history.
  bool all_say_limit(std::uint64_t bytes) {
    for (std::size_t i = 0; i < 3; ++i)
      if (number_of(status(i), "kv_history_limit_bytes") != bytes)
        return false;
    return true;
  }

  cluster c_;
};

TEST_F(what_a_node_says_of_itself, names_no_leader_where_there_is_none) {
  c_.policy.warm_spares = 0;
  c_.found(4);
  const auto spare = c_.outsider();
  ASSERT_TRUE(c_.comes_true([&] { return static_cast<bool>(status(spare).leader); }));
  for (std::size_t i = 0; i < 4; ++i)
    if (i != spare)
      c_.world.crash(i, true);
  EXPECT_TRUE(c_.comes_true([&] { return !status(spare).leader; }))
    << "an alarm for a cluster without a leader looks at all of its nodes";
}

TEST_F(what_a_node_says_of_itself, counts_revisions_from_the_first_one) {
  c_.found(1);
  ASSERT_TRUE(c_.comes_true([&] { return c_.world.at(0).node->state()->store().has_history(); }));
  EXPECT_EQ(number_of(status(0), "kv_readable_revision"), 1U) << "as 'kv status' does";
}

TEST_F(what_a_node_says_of_itself, has_the_limit_by_which_the_leader_compacts) {
  c_.found(3);
  EXPECT_TRUE(c_.comes_true([&] { return all_say_limit(1 * history_mib); })) << "nobody watches";
  const auto who = c_.world.connect(
    c_.follower(), base::random{1}, [](const auto&) {}, [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  c_.world.watch(who, {all});
  EXPECT_TRUE(c_.comes_true([&] { return all_say_limit(64 * history_mib); }));
  const auto said = c_.ask<kv::store_reply>(c_.leader(),
                                            kv::store_request{kv::store_status_request{}});
  ASSERT_TRUE(said);
  EXPECT_EQ(std::get<kv::store_state>(*said).history_bytes_max, 64 * history_mib);
}

} // namespace
} // namespace quorate::driver
