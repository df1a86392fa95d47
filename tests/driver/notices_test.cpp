// Tests the notices that a service gets from its node, and startup on another cluster's storage.
#include "runtime/driver/health/notices.hpp"

#include "quorate/internal/node_health.hpp"
#include "runtime/storage/memory_store.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/faults/swarm.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace quorate::driver {
namespace {

/// A single manually driven node with in-memory storage.
struct a_single_node : testing::Test {
  a_single_node() {
    settings.name = settings.address = "n1";
    start();
  }

  void start() {
    if (node != nullptr)
      disk.abandon();
    node = driver::start(settings, disk.load().value(), base::random{++seed}, now_ms).value();
    process_effects();
  }
  void process_effects() {
    while (node->has_effects())
      for (auto& batch : node->take_effects().writes) {
        const auto sequence = batch.sequence;
        ASSERT_TRUE(disk.write(std::move(batch)));
        ASSERT_TRUE(disk.sync());
        node->on_persisted({sequence, {}});
      }
  }
  void bootstrap() {
    node->request(request_token{1}, membership::provision_request{"", sim::quick_policy(1)});
    for (const auto until_ms = now_ms + 2'000; now_ms < until_ms; now_ms += settings.tick_ms) {
      node->tick(now_ms);
      process_effects();
    }
    ASSERT_TRUE(node->is_established_leader());
  }

  options settings = sim::quick_options();
  storage::memory_store disk;
  std::uint64_t now_ms = 0;
  std::uint64_t seed = 0;
  std::unique_ptr<driver> node;
  notices notice_tracker;
};

TEST_F(a_single_node, reports_its_leader_once) {
  EXPECT_TRUE(notice_tracker.take_changes(*node).empty());
  bootstrap();
  const auto changes = notice_tracker.take_changes(*node);
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_EQ(changes[0].kind, notice_kind::leader);
  EXPECT_EQ(changes[0].leader, node_id{1});
  EXPECT_EQ(changes[0].leader_name, "n1");
  EXPECT_FALSE(is_trouble(changes[0]));
  EXPECT_TRUE(notice_tracker.take_changes(*node).empty());
}

TEST_F(a_single_node, reports_changes_of_free_disk_space) {
  for (const auto space : {disk_room::low, disk_room::none, disk_room::enough}) {
    node->on_disk_space_changed(space);
    const auto changes = notice_tracker.take_changes(*node);
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].kind, notice_kind::room);
    EXPECT_EQ(changes[0].room, space);
    EXPECT_EQ(is_trouble(changes[0]), space != disk_room::enough);
  }
}

TEST_F(a_single_node, reports_a_halt_and_no_leader_change_afterwards) {
  bootstrap();
  notice_tracker.take_changes(*node);
  node->on_persisted({{}, make_error(errc::storage_failed, "the disk is gone.")});
  const auto changes = notice_tracker.take_changes(*node);
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_EQ(changes[0].kind, notice_kind::halted);
  EXPECT_EQ(changes[0].why.code, errc::storage_failed);
  EXPECT_NE(to_string(changes[0]).find("the disk is gone."), std::string::npos);
  EXPECT_TRUE(notice_tracker.take_changes(*node).empty());
  EXPECT_FALSE(node->status().leader) << "else nobody sees that there is none";
}

TEST_F(a_single_node, reports_another_cluster_with_the_same_name) {
  bootstrap();
  notice_tracker.take_changes(*node);
  node->receive({"n2", "n1", discover_reply{{7, 7}, "another"}});
  EXPECT_TRUE(notice_tracker.take_changes(*node).empty());
  node->receive({"n2", "n1", discover_reply{{7, 7}, settings.cluster_name}});
  const auto changes = notice_tracker.take_changes(*node);
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_EQ(changes[0].kind, notice_kind::other_cluster);
  EXPECT_EQ(changes[0].why.code, errc::foreign_cluster);
  EXPECT_TRUE(node->is_established_leader()) << "it can't know which one is meant";
}

TEST_F(a_single_node, halts_on_the_storage_of_a_cluster_of_another_name) {
  bootstrap();
  settings.cluster_name = "another";
  start();
  EXPECT_EQ(node->halt_reason().code, errc::cluster_name_differs);
  EXPECT_NE(node->halt_reason().message.find("cluster sim"), std::string::npos)
    << node->halt_reason().message;
  settings.cluster_name = "sim";
  start();
  EXPECT_EQ(node->halt_reason().code, errc::none) << "nothing was written";
}

} // namespace
} // namespace quorate::driver
