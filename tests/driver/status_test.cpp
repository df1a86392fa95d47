// Tests that a node's status is current and consistent across the members.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace quorate::driver {
namespace {

constexpr std::uint64_t bytes_per_mebibyte = std::uint64_t{1} << 20;

std::uint64_t counter_value(const ops::node_status& x, const std::string& name) {
  for (const auto& each : x.counters)
    if (each.name == name)
      return each.value;
  ADD_FAILURE() << "no counter " << name;
  return 0;
}

class the_node_status : public testing::Test {
protected:
  ops::node_status status(std::size_t node) const {
    return cluster_.world.at(node).node->status();
  }
  /// Returns whether all three members report this history limit.
  bool all_report_history_limit(std::uint64_t bytes) {
    for (std::size_t i = 0; i < 3; ++i)
      if (counter_value(status(i), "kv_history_limit_bytes") != bytes)
        return false;
    return true;
  }

  cluster cluster_;
};

TEST_F(the_node_status, reports_no_leader_after_all_members_crash) {
  cluster_.policy.warm_spares = 0;
  cluster_.found(4);
  const auto spare = cluster_.outsider();
  ASSERT_TRUE(cluster_.comes_true([&] { return static_cast<bool>(status(spare).leader); }));
  for (std::size_t i = 0; i < 4; ++i)
    if (i != spare)
      cluster_.world.crash(i, true);
  EXPECT_TRUE(cluster_.comes_true([&] { return !status(spare).leader; }))
    << "an alarm for a cluster without a leader looks at all of its nodes";
}

TEST_F(the_node_status, reports_revision_1_as_readable_in_a_new_store) {
  cluster_.found(1);
  ASSERT_TRUE(cluster_.comes_true(
    [&] { return cluster_.world.at(0).node->state_machine()->store().has_history(); }));
  EXPECT_EQ(counter_value(status(0), "kv_readable_revision"), 1U) << "as 'kv status' does";
}

TEST_F(the_node_status, reports_the_history_limit_of_the_leader) {
  cluster_.found(3);
  EXPECT_TRUE(cluster_.comes_true([&] { return all_report_history_limit(1 * bytes_per_mebibyte); }))
    << "nobody watches";
  const auto watcher = cluster_.world.connect(
    cluster_.follower(), base::random{1}, [](const auto&) {}, [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  cluster_.world.watch(watcher, {all});
  EXPECT_TRUE(
    cluster_.comes_true([&] { return all_report_history_limit(64 * bytes_per_mebibyte); }));
  const auto response = cluster_.ask<kv::store_reply>(
    cluster_.leader(), kv::store_request{kv::store_status_request{}});
  ASSERT_TRUE(response);
  EXPECT_EQ(std::get<kv::store_state>(*response).history_bytes_max, 64 * bytes_per_mebibyte);
}

} // namespace
} // namespace quorate::driver
