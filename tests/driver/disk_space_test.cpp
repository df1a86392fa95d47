#include "runtime/driver/disk_space.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

using testing::ElementsAre;

raft::replica node(std::uint32_t id) {
  return {node_id{id}, storage_id{id, id}};
}

class the_disks_of_three_voters : public testing::Test {
public:
  the_disks_of_three_voters() {
    active.voters = {node(1), node(2), node(3)};
    active.learners = {node(4)};
  }
  bool committable() const {
    return subject.quorum_has_enough_space(active, node_id{1});
  }

  raft::configuration active;
  disk_space subject;
};

TEST_F(the_disks_of_three_voters, have_space_until_a_peer_reports_otherwise) {
  EXPECT_TRUE(subject.all_have_enough_space());
  EXPECT_TRUE(committable());
  subject.set_peer_space(active, node(2), disk_room::low);
  EXPECT_FALSE(subject.all_have_enough_space());
  EXPECT_FALSE(subject.has_enough_space(node_id{2}));
  subject.set_peer_space(active, node(2), disk_room::enough);
  EXPECT_TRUE(subject.all_have_enough_space());
}

TEST_F(the_disks_of_three_voters, allow_commits_while_a_majority_has_space) {
  subject.set_peer_space(active, node(2), disk_room::low);
  subject.set_peer_space(active, node(4), disk_room::none);
  EXPECT_TRUE(committable()) << "one of three voters";
  subject.set_local_space(disk_room::low, 0);
  EXPECT_FALSE(committable());
  EXPECT_THAT(subject.voters_low_on_space(active, node_id{1}), ElementsAre(node_id{1}, node_id{2}));
}

TEST_F(the_disks_of_three_voters, need_space_in_both_halves_of_a_joint_configuration) {
  active.outgoing = active.voters;
  active.voters = {node(1), node(4), node(5)};
  subject.set_peer_space(active, node(2), disk_room::low);
  subject.set_peer_space(active, node(3), disk_room::low);
  EXPECT_FALSE(committable());
}

TEST_F(the_disks_of_three_voters, ignore_peers_outside_the_configuration) {
  subject.set_peer_space(active, node(9), disk_room::none);
  EXPECT_TRUE(subject.all_have_enough_space()) << "a stranger's word";
  subject.set_peer_space(active, node(3), disk_room::none);
  active.voters.pop_back();
  subject.prune_removed_peers(active);
  EXPECT_TRUE(subject.all_have_enough_space());
}

TEST(a_leader_without_space, retries_the_handover_with_exponential_backoff) {
  constexpr std::uint64_t timeout_ms = 100;
  disk_space subject;
  EXPECT_FALSE(subject.is_leader_transfer_due(1'000)) << "it has enough";
  subject.set_local_space(disk_room::low, 1'000);
  EXPECT_TRUE(subject.is_leader_transfer_due(1'000));
  subject.record_leader_transfer_attempt(true, 1'000, timeout_ms);
  EXPECT_FALSE(subject.is_leader_transfer_due(1'199));
  EXPECT_TRUE(subject.is_leader_transfer_due(1'200));
  subject.record_leader_transfer_attempt(true, 1'200, timeout_ms);
  EXPECT_FALSE(subject.is_leader_transfer_due(1'599));
  EXPECT_TRUE(subject.is_leader_transfer_due(1'600));
  subject.record_leader_transfer_attempt(false, 1'600, timeout_ms);
  EXPECT_TRUE(subject.is_leader_transfer_due(1'800))
    << "where nobody could take over, nothing was held up";
  subject.set_local_space(disk_room::none, 1'700);
  EXPECT_TRUE(subject.is_leader_transfer_due(1'700)) << "the space has changed";
}

} // namespace
} // namespace quorate::driver
