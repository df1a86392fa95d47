// Tests stalled disks, which neither complete nor fail a write.
#include "quorate/internal/node_health.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

class a_hung_disk : public testing::Test {
public:
  void bootstrap(std::size_t count) {
    sim_cluster.policy.target_members = static_cast<std::uint32_t>(count);
    sim_cluster.policy.warm_spares = 0;
    sim_cluster.policy.replace_after_ms = 0;
    sim_cluster.found(count);
    sim_cluster.put("before", "1");
  }
  void stall_disk(std::size_t node) {
    sim_cluster.world.hang(node, true);
  }
  void resume_disk(std::size_t node) {
    sim_cluster.world.hang(node, false);
  }
  bool reports_stall(std::size_t node) {
    return disk_hangs(sim_cluster.world.at(node).node->status());
  }
  sim::micros election_timeouts(std::uint64_t count) const {
    return sim::ms(count * sim_cluster.defaults.consensus.election_ticks
                   * sim_cluster.defaults.tick_ms);
  }
  /// Sends a write to the node, so that its disk has a pending operation.
  void send_write(std::size_t node) {
    sim_cluster.world.ask(node, kv::request{kv::open_session_request{}}, nullptr);
  }
  bool wait_for_leader_other_than(std::size_t old, sim::micros within) {
    return sim_cluster.comes_true(
      [&] { return sim_cluster.world.leader() && *sim_cluster.world.leader() != old; }, within);
  }
  std::uint64_t term(std::size_t node) {
    return sim_cluster.world.at(node).core()->current_status().current_term.value;
  }

  cluster sim_cluster;
};

TEST_F(a_hung_disk, of_the_leader_makes_it_hand_over) {
  bootstrap(3);
  const auto old = sim_cluster.leader();
  stall_disk(old);
  send_write(old);
  ASSERT_TRUE(wait_for_leader_other_than(old, election_timeouts(3))) << sim_cluster.lines.tail();
  EXPECT_TRUE(reports_stall(old));
  EXPECT_EQ(sim_cluster.put("after", "2").outcome, errc::none);
  EXPECT_EQ(sim_cluster.get("after").value.value_or(shared_bytes{}),
            shared_bytes{std::string{"2"}});
}

TEST_F(a_hung_disk, makes_the_leader_step_down_if_the_transfer_is_lost) {
  bootstrap(3);
  const auto old = sim_cluster.leader();
  for (std::size_t i = 0; i < 3; ++i)
    sim_cluster.world.net().lose(i, raft::body{raft::timeout_now{}}.index(), true);
  stall_disk(old);
  send_write(old);
  EXPECT_TRUE(wait_for_leader_other_than(old, election_timeouts(6))) << sim_cluster.lines.tail();
}

TEST_F(a_hung_disk, that_recovers_causes_no_election) {
  bootstrap(3);
  const auto old = sim_cluster.leader();
  stall_disk(old);
  send_write(old);
  ASSERT_TRUE(wait_for_leader_other_than(old, election_timeouts(3)));
  sim_cluster.world.run_for(election_timeouts(10));
  const auto now = sim_cluster.leader();
  const auto before = term(now);
  resume_disk(old);
  ASSERT_TRUE(sim_cluster.settles()) << sim_cluster.lines.tail();
  EXPECT_FALSE(reports_stall(old));
  sim_cluster.world.run_for(election_timeouts(5));
  EXPECT_EQ(sim_cluster.leader(), now);
  EXPECT_EQ(term(now), before);
}

TEST_F(a_hung_disk, of_a_new_leader_is_detected_before_its_first_commit) {
  bootstrap(3);
  const auto old = sim_cluster.leader();
  const auto next = sim_cluster.follower();
  sim_cluster.world.ask(
    old, ops::transfer_request{sim_cluster.id(old), sim_cluster.id(next), false}, nullptr);
  ASSERT_TRUE(sim_cluster.comes_true([&] {
    return sim_cluster.world.at(next).core()->current_status().role == raft::role_kind::leader;
  }));
  stall_disk(next); // The new leader's vote is durable, but its first entry isn't.
  EXPECT_TRUE(sim_cluster.comes_true(
    [&] { return sim_cluster.world.leader().value_or(next) != next; }, election_timeouts(7)))
    << sim_cluster.lines.tail();
}

TEST_F(a_hung_disk, for_less_than_two_election_timeouts_keeps_the_leader) {
  bootstrap(3);
  const auto leader = sim_cluster.leader();
  const auto before = term(leader);
  for (int i = 0; i < 5; ++i) {
    stall_disk(leader);
    send_write(leader);
    sim_cluster.world.run_for(election_timeouts(3) / 2);
    resume_disk(leader);
    sim_cluster.world.run_for(election_timeouts(1));
  }
  EXPECT_EQ(sim_cluster.leader(), leader);
  EXPECT_EQ(term(leader), before);
}

TEST_F(a_hung_disk, of_a_sole_member_still_allows_reads) {
  bootstrap(1);
  stall_disk(0);
  send_write(0);
  sim_cluster.world.run_for(election_timeouts(10));
  EXPECT_TRUE(reports_stall(0));
  EXPECT_EQ(sim_cluster.leader(), 0U);
  EXPECT_EQ(sim_cluster.get("before").value.value_or(shared_bytes{}),
            shared_bytes{std::string{"1"}});
  resume_disk(0);
  EXPECT_EQ(sim_cluster.put("after", "2").outcome, errc::none);
  EXPECT_FALSE(reports_stall(0));
}

TEST_F(a_hung_disk, on_every_node_keeps_the_leader) {
  bootstrap(3);
  const auto leader = sim_cluster.leader();
  for (std::size_t i = 0; i < 3; ++i)
    stall_disk(i);
  send_write(leader);
  sim_cluster.world.run_for(election_timeouts(10));
  EXPECT_EQ(sim_cluster.leader(), leader);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(reports_stall(i)) << i;
    resume_disk(i);
  }
  EXPECT_EQ(sim_cluster.put("after", "2").outcome, errc::none);
  EXPECT_EQ(sim_cluster.leader(), leader);
}

TEST_F(a_hung_disk, is_avoided_as_the_successor_of_a_stopping_leader) {
  bootstrap(5);
  const auto old = sim_cluster.leader();
  const auto hung = sim_cluster.follower();
  stall_disk(hung);
  sim_cluster.put("after", "2");
  sim_cluster.world.run_for(election_timeouts(2));
  sim_cluster.world.stop(old);
  ASSERT_TRUE(wait_for_leader_other_than(old, election_timeouts(1))) << sim_cluster.lines.tail();
  EXPECT_NE(sim_cluster.leader(), hung);
}

TEST_F(a_hung_disk, of_a_follower_begins_no_election_when_its_leader_dies) {
  bootstrap(3);
  const auto old = sim_cluster.leader();
  const auto hung = sim_cluster.follower();
  stall_disk(hung);
  sim_cluster.put("after", "2");
  sim_cluster.world.run_for(election_timeouts(3));
  const auto before = sim_cluster.world.at(hung).core()->counts().elections;
  sim_cluster.world.crash(old, true);
  sim_cluster.world.run_for(election_timeouts(10));
  EXPECT_EQ(sim_cluster.world.at(hung).core()->counts().elections, before);
  resume_disk(hung);
  EXPECT_EQ(sim_cluster.put("later", "3").outcome, errc::none);
}

TEST_F(a_hung_disk, of_a_learner_keeps_it_from_becoming_a_voter) {
  sim_cluster.policy.target_members = 1;
  sim_cluster.policy.warm_spares = 1;
  sim_cluster.found(2);
  const std::size_t learner = sim_cluster.leader() == 0 ? 1 : 0;
  ASSERT_TRUE(sim_cluster.has_log(learner));
  stall_disk(learner);
  sim_cluster.put("after", "2");
  sim_cluster.world.run_for(election_timeouts(2));
  for (const auto& peer : sim_cluster.world.at(sim_cluster.leader()).core()->peers())
    EXPECT_FALSE(peer.caught_up) << "it answers, and stores nothing";
}

TEST_F(a_hung_disk, causes_a_handover_without_waiting_for_the_read_lease) {
  sim_cluster.policy.lease_ms = 1'000;
  bootstrap(3);
  const auto old = sim_cluster.leader();
  stall_disk(old);
  send_write(old);
  EXPECT_TRUE(wait_for_leader_other_than(old, election_timeouts(3)))
    << "a handover waits for no lease";
  EXPECT_EQ(sim_cluster.put("after", "2").outcome, errc::none);
}

TEST_F(a_hung_disk, during_bootstrap_is_reported_and_only_delays_it) {
  sim_cluster.add();
  sim_cluster.world.run_for(sim::ms(100));
  stall_disk(0);
  std::optional<ops::provision_reply> got;
  sim_cluster.world.ask(
    0, membership::provision_request{"sim", sim_cluster.policy},
    [&got](const reply_body& response) { got = std::get<ops::provision_reply>(response); });
  sim_cluster.world.run_for(election_timeouts(5));
  EXPECT_FALSE(got);
  EXPECT_TRUE(reports_stall(0));
  resume_disk(0);
  ASSERT_TRUE(sim_cluster.comes_true([&got] { return got.has_value(); }));
  EXPECT_EQ(got->refusal.code, errc::none);
}

TEST_F(a_hung_disk, of_a_joining_node_is_reported_and_only_delays_the_join) {
  bootstrap(1);
  const auto fresh = sim_cluster.add();
  stall_disk(fresh);
  sim_cluster.world.run_for(election_timeouts(5));
  EXPECT_TRUE(reports_stall(fresh));
  EXPECT_FALSE(sim_cluster.world.at(fresh).node->has_joined());
  resume_disk(fresh);
  EXPECT_TRUE(
    sim_cluster.comes_true([&] { return sim_cluster.world.at(fresh).node->has_joined(); }));
}

/// The node ignores leaders until its boot number is durable, so a watch would silently miss
/// events.
TEST_F(a_hung_disk, at_startup_makes_the_node_refuse_watches) {
  bootstrap(3);
  const auto late = sim_cluster.follower();
  stall_disk(late);
  sim_cluster.world.crash(late, false);
  sim_cluster.world.start(late);
  errc received = errc::none;
  const auto id = sim_cluster.world.connect(
    late, base::random{1},
    [&received](const kv::watch_notification& response) {
      if (const auto* cancelled = std::get_if<kv::watch_ended>(&response))
        received = cancelled->reason.code;
    },
    [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  all.start_revision = revision{1};
  sim_cluster.world.watch(id, {all});
  EXPECT_TRUE(sim_cluster.comes_true([&] { return received == errc::no_leader; }, sim::ms(100)))
    << to_string(received);
}

} // namespace
} // namespace quorate::driver
