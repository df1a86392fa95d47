#include "runtime/driver/disk_space.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

using testing::ElementsAre;

raft::replica make_replica(std::uint32_t id) {
  return {node_id{id}, storage_id{id, id}};
}

class the_disks_of_three_voters : public testing::Test {
public:
  the_disks_of_three_voters() {
    active_config.voters = {make_replica(1), make_replica(2), make_replica(3)};
    active_config.learners = {make_replica(4)};
  }
  bool has_quorum_with_space() const {
    return space_tracker.quorum_has_enough_space(active_config, node_id{1});
  }

  raft::configuration active_config;
  disk_space space_tracker;
};

TEST_F(the_disks_of_three_voters, have_space_until_a_peer_reports_otherwise) {
  EXPECT_TRUE(space_tracker.all_have_enough_space());
  EXPECT_TRUE(has_quorum_with_space());
  space_tracker.set_peer_space(active_config, make_replica(2), disk_room::low);
  EXPECT_FALSE(space_tracker.all_have_enough_space());
  EXPECT_FALSE(space_tracker.has_enough_space(node_id{2}));
  space_tracker.set_peer_space(active_config, make_replica(2), disk_room::enough);
  EXPECT_TRUE(space_tracker.all_have_enough_space());
}

TEST_F(the_disks_of_three_voters, allow_commits_while_a_majority_has_space) {
  space_tracker.set_peer_space(active_config, make_replica(2), disk_room::low);
  space_tracker.set_peer_space(active_config, make_replica(4), disk_room::none);
  EXPECT_TRUE(has_quorum_with_space()) << "one of three voters";
  space_tracker.set_local_space(disk_room::low, 0);
  EXPECT_FALSE(has_quorum_with_space());
  EXPECT_THAT(space_tracker.voters_low_on_space(active_config, node_id{1}),
              ElementsAre(node_id{1}, node_id{2}));
}

TEST_F(the_disks_of_three_voters, need_space_in_both_halves_of_a_joint_configuration) {
  active_config.outgoing = active_config.voters;
  active_config.voters = {make_replica(1), make_replica(4), make_replica(5)};
  space_tracker.set_peer_space(active_config, make_replica(2), disk_room::low);
  space_tracker.set_peer_space(active_config, make_replica(3), disk_room::low);
  EXPECT_FALSE(has_quorum_with_space());
}

TEST_F(the_disks_of_three_voters, ignore_peers_outside_the_configuration) {
  space_tracker.set_peer_space(active_config, make_replica(9), disk_room::none);
  EXPECT_TRUE(space_tracker.all_have_enough_space()) << "a stranger's word";
  space_tracker.set_peer_space(active_config, make_replica(3), disk_room::none);
  active_config.voters.pop_back();
  space_tracker.prune_removed_peers(active_config);
  EXPECT_TRUE(space_tracker.all_have_enough_space());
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
