// What the service hears of the node in its process; and storage that isn't the node's.
#include "runtime/driver/health/notices.hpp"

#include "runtime/storage/memory_store.hpp"
#include "tests/sim/cluster/world.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace quorate::driver {
namespace {

/// One node, by hand, on a disk that keeps what it is given.
struct a_node_alone : testing::Test {
  a_node_alone() {
    how.name = how.address = "n1";
    start();
  }

  void start() {
    if (node != nullptr)
      disk.abandon();
    node = driver::start(how, disk.load().value(), base::random{++seed}, now_ms).value();
    work();
  }
  void work() {
    while (node->has_effects())
      for (auto& batch : node->take_effects().writes) {
        const auto sequence = batch.sequence;
        ASSERT_TRUE(disk.write(std::move(batch)));
        ASSERT_TRUE(disk.sync());
        node->persisted({sequence, {}});
      }
  }
  void found() {
    node->request(request_token{1}, membership::provision_request{"", sim::quick_policy(1)});
    for (const auto until_ms = now_ms + 2'000; now_ms < until_ms; now_ms += how.tick_ms) {
      node->tick(now_ms);
      work();
    }
    ASSERT_TRUE(node->leads());
  }

  options how = sim::quick_options();
  storage::memory_store disk;
  std::uint64_t now_ms = 0;
  std::uint64_t seed = 0;
  std::unique_ptr<driver> node;
  notices told;
};

TEST_F(a_node_alone, tells_its_leader_once) {
  EXPECT_TRUE(told.take_changes(*node).empty());
  found();
  const auto news = told.take_changes(*node);
  ASSERT_EQ(news.size(), 1U);
  EXPECT_EQ(news[0].kind, notice_kind::leader);
  EXPECT_EQ(news[0].leader, node_id{1});
  EXPECT_EQ(news[0].leader_name, "n1");
  EXPECT_FALSE(is_trouble(news[0]));
  EXPECT_TRUE(told.take_changes(*node).empty());
}

TEST_F(a_node_alone, tells_how_much_room_its_disk_has) {
  for (const auto room : {disk_room::low, disk_room::none, disk_room::enough}) {
    node->on_disk_space_changed(room);
    const auto news = told.take_changes(*node);
    ASSERT_EQ(news.size(), 1U);
    EXPECT_EQ(news[0].kind, notice_kind::room);
    EXPECT_EQ(news[0].room, room);
    EXPECT_EQ(is_trouble(news[0]), room != disk_room::enough);
  }
}

TEST_F(a_node_alone, tells_that_it_has_halted_and_nothing_of_a_leader_after_that) {
  found();
  told.take_changes(*node);
  node->persisted({{}, make_error(errc::storage_failed, "the disk is gone.")});
  const auto news = told.take_changes(*node);
  ASSERT_EQ(news.size(), 1U);
  EXPECT_EQ(news[0].kind, notice_kind::halted);
  EXPECT_EQ(news[0].why.code, errc::storage_failed);
  EXPECT_NE(to_string(news[0]).find("the disk is gone."), std::string::npos);
  EXPECT_TRUE(told.take_changes(*node).empty());
  EXPECT_FALSE(node->status().leader) << "else nobody sees that there is none";
}

TEST_F(a_node_alone, tells_of_another_cluster_that_has_the_name_of_its_own) {
  found();
  told.take_changes(*node);
  node->receive({"n2", "n1", discover_reply{{7, 7}, "another"}});
  EXPECT_TRUE(told.take_changes(*node).empty());
  node->receive({"n2", "n1", discover_reply{{7, 7}, how.cluster_name}});
  const auto news = told.take_changes(*node);
  ASSERT_EQ(news.size(), 1U);
  EXPECT_EQ(news[0].kind, notice_kind::other_cluster);
  EXPECT_EQ(news[0].why.code, errc::foreign_cluster);
  EXPECT_TRUE(node->leads()) << "it can't know which one is meant";
}

TEST_F(a_node_alone, halts_on_the_storage_of_a_cluster_of_another_name) {
  found();
  how.cluster_name = "another";
  start();
  EXPECT_EQ(node->halted().code, errc::cluster_name_differs);
  EXPECT_NE(node->halted().message.find("cluster sim"), std::string::npos)
    << node->halted().message;
  how.cluster_name = "sim";
  start();
  EXPECT_EQ(node->halted().code, errc::none) << "nothing was written";
}

} // namespace
} // namespace quorate::driver
