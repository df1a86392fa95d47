// Tests stalled disks, which neither complete nor fail a write.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

class a_hung_disk : public testing::Test {
public:
  void bootstrap(std::size_t count) {
    c.policy.target_members = static_cast<std::uint32_t>(count);
    c.policy.warm_spares = 0;
    c.policy.replace_after_ms = 0;
    c.found(count);
    c.put("before", "1");
  }
  void stall_disk(std::size_t node) {
    c.world.hang(node, true);
  }
  void resume_disk(std::size_t node) {
    c.world.hang(node, false);
  }
  bool reports_stall(std::size_t node) {
    return disk_hangs(c.world.at(node).node->status());
  }
  sim::micros timeouts(std::uint64_t count) const {
    return sim::ms(count * c.defaults.consensus.election_ticks * c.defaults.tick_ms);
  }
  /// Sends a write to the node, so that its disk has a pending operation.
  void send_write(std::size_t node) {
    c.world.ask(node, kv::request{kv::open_session_request{}}, nullptr);
  }
  bool wait_for_leader_other_than(std::size_t old, sim::micros within) {
    return c.comes_true([&] { return c.world.leader() && *c.world.leader() != old; }, within);
  }
  std::uint64_t term(std::size_t node) {
    return c.world.at(node).core()->current_status().current_term.value;
  }

  cluster c;
};

TEST_F(a_hung_disk, of_the_leader_makes_it_hand_over) {
  bootstrap(3);
  const auto old = c.leader();
  stall_disk(old);
  send_write(old);
  ASSERT_TRUE(wait_for_leader_other_than(old, timeouts(3))) << c.lines.tail();
  EXPECT_TRUE(reports_stall(old));
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
  EXPECT_EQ(c.get("after").value.value_or(shared_bytes{}), shared_bytes{std::string{"2"}});
}

TEST_F(a_hung_disk, makes_the_leader_step_down_if_the_transfer_is_lost) {
  bootstrap(3);
  const auto old = c.leader();
  for (std::size_t i = 0; i < 3; ++i)
    c.world.net().lose(i, raft::body{raft::timeout_now{}}.index(), true);
  stall_disk(old);
  send_write(old);
  EXPECT_TRUE(wait_for_leader_other_than(old, timeouts(6))) << c.lines.tail();
}

TEST_F(a_hung_disk, that_recovers_causes_no_election) {
  bootstrap(3);
  const auto old = c.leader();
  stall_disk(old);
  send_write(old);
  ASSERT_TRUE(wait_for_leader_other_than(old, timeouts(3)));
  c.world.run_for(timeouts(10));
  const auto now = c.leader();
  const auto before = term(now);
  resume_disk(old);
  ASSERT_TRUE(c.settles()) << c.lines.tail();
  EXPECT_FALSE(reports_stall(old));
  c.world.run_for(timeouts(5));
  EXPECT_EQ(c.leader(), now);
  EXPECT_EQ(term(now), before);
}

TEST_F(a_hung_disk, of_a_new_leader_is_detected_before_its_first_commit) {
  bootstrap(3);
  const auto old = c.leader();
  const auto next = c.follower();
  c.world.ask(old, ops::transfer_request{c.id(old), c.id(next), false}, nullptr);
  ASSERT_TRUE(c.comes_true(
    [&] { return c.world.at(next).core()->current_status().role == raft::role_kind::leader; }));
  stall_disk(next); // The new leader's vote is durable, but its first entry isn't.
  EXPECT_TRUE(c.comes_true([&] { return c.world.leader().value_or(next) != next; }, timeouts(7)))
    << c.lines.tail();
}

TEST_F(a_hung_disk, for_less_than_two_election_timeouts_keeps_the_leader) {
  bootstrap(3);
  const auto leader = c.leader();
  const auto before = term(leader);
  for (int i = 0; i < 5; ++i) {
    stall_disk(leader);
    send_write(leader);
    c.world.run_for(timeouts(3) / 2);
    resume_disk(leader);
    c.world.run_for(timeouts(1));
  }
  EXPECT_EQ(c.leader(), leader);
  EXPECT_EQ(term(leader), before);
}

TEST_F(a_hung_disk, of_a_sole_member_still_allows_reads) {
  bootstrap(1);
  stall_disk(0);
  send_write(0);
  c.world.run_for(timeouts(10));
  EXPECT_TRUE(reports_stall(0));
  EXPECT_EQ(c.leader(), 0U);
  EXPECT_EQ(c.get("before").value.value_or(shared_bytes{}), shared_bytes{std::string{"1"}});
  resume_disk(0);
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
  EXPECT_FALSE(reports_stall(0));
}

TEST_F(a_hung_disk, on_every_node_keeps_the_leader) {
  bootstrap(3);
  const auto leader = c.leader();
  for (std::size_t i = 0; i < 3; ++i)
    stall_disk(i);
  send_write(leader);
  c.world.run_for(timeouts(10));
  EXPECT_EQ(c.leader(), leader);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(reports_stall(i)) << i;
    resume_disk(i);
  }
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
  EXPECT_EQ(c.leader(), leader);
}

TEST_F(a_hung_disk, is_avoided_as_the_successor_of_a_stopping_leader) {
  bootstrap(5);
  const auto old = c.leader();
  const auto hung = c.follower();
  stall_disk(hung);
  c.put("after", "2");
  c.world.run_for(timeouts(2));
  c.world.stop(old);
  ASSERT_TRUE(wait_for_leader_other_than(old, timeouts(1))) << c.lines.tail();
  EXPECT_NE(c.leader(), hung);
}

TEST_F(a_hung_disk, of_a_follower_begins_no_election_when_its_leader_dies) {
  bootstrap(3);
  const auto old = c.leader();
  const auto hung = c.follower();
  stall_disk(hung);
  c.put("after", "2");
  c.world.run_for(timeouts(3));
  const auto before = c.world.at(hung).core()->counts().elections;
  c.world.crash(old, true);
  c.world.run_for(timeouts(10));
  EXPECT_EQ(c.world.at(hung).core()->counts().elections, before);
  resume_disk(hung);
  EXPECT_EQ(c.put("later", "3").outcome, errc::none);
}

TEST_F(a_hung_disk, of_a_learner_keeps_it_from_becoming_a_voter) {
  c.policy.target_members = 1;
  c.policy.warm_spares = 1;
  c.found(2);
  const std::size_t learner = c.leader() == 0 ? 1 : 0;
  ASSERT_TRUE(c.has_log(learner));
  stall_disk(learner);
  c.put("after", "2");
  c.world.run_for(timeouts(2));
  for (const auto& peer : c.world.at(c.leader()).core()->peers())
    EXPECT_FALSE(peer.caught_up) << "it answers, and stores nothing";
}

TEST_F(a_hung_disk, of_a_follower_sends_its_readers_to_the_leader) {
  c.defaults.follower_reads = true;
  bootstrap(3);
  const auto hung = c.follower();
  stall_disk(hung);
  c.put("after", "2");
  c.world.run_for(timeouts(3));
  const auto response = c.ask<kv::reply>(
    hung, kv::request{kv::read_request{"after", kv::consistency::linearizable}});
  ASSERT_TRUE(response) << "it would wait for its disk";
  ASSERT_TRUE(std::holds_alternative<error>(*response));
  EXPECT_EQ(std::get<error>(*response).code, errc::not_leader);
}

TEST_F(a_hung_disk, causes_a_handover_without_waiting_for_the_read_lease) {
  c.policy.lease_ms = 1'000;
  bootstrap(3);
  const auto old = c.leader();
  stall_disk(old);
  send_write(old);
  EXPECT_TRUE(wait_for_leader_other_than(old, timeouts(3))) << "a handover waits for no lease";
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
}

TEST_F(a_hung_disk, during_bootstrap_is_reported_and_only_delays_it) {
  c.add();
  c.world.run_for(sim::ms(100));
  stall_disk(0);
  std::optional<ops::provision_reply> got;
  c.world.ask(
    0, membership::provision_request{"sim", c.policy},
    [&got](const reply_body& response) { got = std::get<ops::provision_reply>(response); });
  c.world.run_for(timeouts(5));
  EXPECT_FALSE(got);
  EXPECT_TRUE(reports_stall(0));
  resume_disk(0);
  ASSERT_TRUE(c.comes_true([&got] { return got.has_value(); }));
  EXPECT_EQ(got->refusal.code, errc::none);
}

TEST_F(a_hung_disk, of_a_joining_node_is_reported_and_only_delays_the_join) {
  bootstrap(1);
  const auto fresh = c.add();
  stall_disk(fresh);
  c.world.run_for(timeouts(5));
  EXPECT_TRUE(reports_stall(fresh));
  EXPECT_FALSE(c.world.at(fresh).node->has_joined());
  resume_disk(fresh);
  EXPECT_TRUE(c.comes_true([&] { return c.world.at(fresh).node->has_joined(); }));
}

/// The node ignores leaders until its boot number is durable, so a watch would silently miss
/// events.
TEST_F(a_hung_disk, at_startup_makes_the_node_refuse_watches) {
  bootstrap(3);
  const auto late = c.follower();
  stall_disk(late);
  c.world.crash(late, false);
  c.world.start(late);
  errc received = errc::none;
  const auto id = c.world.connect(
    late, base::random{1},
    [&received](const kv::watch_notification& response) {
      if (const auto* cancelled = std::get_if<kv::watch_ended>(&response))
        received = cancelled->reason.code;
    },
    [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  all.start_revision = revision{1};
  c.world.watch(id, {all});
  EXPECT_TRUE(c.comes_true([&] { return received == errc::no_leader; }, sim::ms(100)))
    << to_string(received);
}

} // namespace
} // namespace quorate::driver
