// Disks that hang: they were given something to write, and neither do it nor fail.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

class a_hung_disk : public testing::Test {
public:
  void found(std::size_t count) {
    c.policy.target_members = static_cast<std::uint32_t>(count);
    c.policy.warm_spares = 0;
    c.policy.replace_after_ms = 0;
    c.found(count);
    c.put("before", "1");
  }
  void hangs(std::size_t node) {
    c.world.hang(node, true);
  }
  void answers(std::size_t node) {
    c.world.hang(node, false);
  }
  bool is_told(std::size_t node) {
    return disk_hangs(c.world.at(node).node->status());
  }
  sim::micros timeouts(std::uint64_t count) const {
    return sim::ms(count * c.defaults.consensus.election_ticks * c.defaults.tick_ms);
  }
  /// What the present leader is given to write, so that there is something for its disk to do.
  void ask_for_a_write(std::size_t node) {
    c.world.ask(node, kv::request{kv::open_session_request{}}, nullptr);
  }
  bool is_led_by_another_than(std::size_t old, sim::micros within) {
    return c.comes_true([&] { return c.world.leader() && *c.world.leader() != old; }, within);
  }
  std::uint64_t term(std::size_t node) {
    return c.world.at(node).core()->current().current_term.value;
  }

  cluster c;
};

TEST_F(a_hung_disk, of_the_leader_makes_it_hand_over) {
  found(3);
  const auto old = c.leader();
  hangs(old);
  ask_for_a_write(old);
  ASSERT_TRUE(is_led_by_another_than(old, timeouts(3))) << c.lines.tail();
  EXPECT_TRUE(is_told(old));
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
  EXPECT_EQ(c.get("after").value.value_or(shared_bytes{}), shared_bytes{std::string{"2"}});
}

TEST_F(a_hung_disk, of_a_leader_whose_successor_does_not_hear_it_makes_it_give_up) {
  found(3);
  const auto old = c.leader();
  for (std::size_t i = 0; i < 3; ++i)
    c.world.net().lose(i, raft::body{raft::timeout_now{}}.index(), true);
  hangs(old);
  ask_for_a_write(old);
  EXPECT_TRUE(is_led_by_another_than(old, timeouts(6))) << c.lines.tail();
}

TEST_F(a_hung_disk, that_answers_again_disturbs_nobody) {
  found(3);
  const auto old = c.leader();
  hangs(old);
  ask_for_a_write(old);
  ASSERT_TRUE(is_led_by_another_than(old, timeouts(3)));
  c.world.run_for(timeouts(10));
  const auto now = c.leader();
  const auto before = term(now);
  answers(old);
  ASSERT_TRUE(c.settles()) << c.lines.tail();
  EXPECT_FALSE(is_told(old));
  c.world.run_for(timeouts(5));
  EXPECT_EQ(c.leader(), now);
  EXPECT_EQ(term(now), before);
}

TEST_F(a_hung_disk, of_a_new_leader_is_noticed_before_its_controller_works) {
  found(3);
  const auto old = c.leader();
  const auto next = c.follower();
  c.world.ask(old, ops::transfer_request{c.id(old), c.id(next), false}, nullptr);
  ASSERT_TRUE(c.comes_true(
    [&] { return c.world.at(next).core()->current().role == raft::role_kind::leader; }));
  hangs(next); // Its vote is on disk, its first entry isn't.
  EXPECT_TRUE(c.comes_true([&] { return c.world.leader().value_or(next) != next; }, timeouts(7)))
    << c.lines.tail();
}

TEST_F(a_hung_disk, for_longer_than_an_election_timeout_now_and_then_costs_no_leader) {
  found(3);
  const auto leader = c.leader();
  const auto before = term(leader);
  for (int i = 0; i < 5; ++i) {
    hangs(leader);
    ask_for_a_write(leader);
    c.world.run_for(timeouts(3) / 2);
    answers(leader);
    c.world.run_for(timeouts(1));
  }
  EXPECT_EQ(c.leader(), leader);
  EXPECT_EQ(term(leader), before);
}

TEST_F(a_hung_disk, of_a_sole_member_leaves_it_to_lead_and_to_answer_reads) {
  found(1);
  hangs(0);
  ask_for_a_write(0);
  c.world.run_for(timeouts(10));
  EXPECT_TRUE(is_told(0));
  EXPECT_EQ(c.leader(), 0U);
  EXPECT_EQ(c.get("before").value.value_or(shared_bytes{}), shared_bytes{std::string{"1"}});
  answers(0);
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
  EXPECT_FALSE(is_told(0));
}

TEST_F(a_hung_disk, of_all_leaves_the_leader_where_it_is) {
  found(3);
  const auto leader = c.leader();
  for (std::size_t i = 0; i < 3; ++i)
    hangs(i);
  ask_for_a_write(leader);
  c.world.run_for(timeouts(10));
  EXPECT_EQ(c.leader(), leader);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(is_told(i)) << i;
    answers(i);
  }
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
  EXPECT_EQ(c.leader(), leader);
}

TEST_F(a_hung_disk, is_not_where_a_leader_that_stops_hands_over_to) {
  found(5);
  const auto old = c.leader();
  const auto hung = c.follower();
  hangs(hung);
  c.put("after", "2");
  c.world.run_for(timeouts(2));
  c.world.stop(old);
  ASSERT_TRUE(is_led_by_another_than(old, timeouts(1))) << c.lines.tail();
  EXPECT_NE(c.leader(), hung);
}

TEST_F(a_hung_disk, of_a_follower_begins_no_election_when_its_leader_dies) {
  found(3);
  const auto old = c.leader();
  const auto hung = c.follower();
  hangs(hung);
  c.put("after", "2");
  c.world.run_for(timeouts(3));
  const auto before = c.world.at(hung).core()->counts().elections;
  c.world.crash(old, true);
  c.world.run_for(timeouts(10));
  EXPECT_EQ(c.world.at(hung).core()->counts().elections, before);
  answers(hung);
  EXPECT_EQ(c.put("later", "3").outcome, errc::none);
}

TEST_F(a_hung_disk, of_a_learner_keeps_it_from_becoming_a_voter) {
  c.policy.target_members = 1;
  c.policy.warm_spares = 1;
  c.found(2);
  const std::size_t learner = c.leader() == 0 ? 1 : 0;
  ASSERT_TRUE(c.has_log(learner));
  hangs(learner);
  c.put("after", "2");
  c.world.run_for(timeouts(2));
  for (const auto& peer : c.world.at(c.leader()).core()->peers())
    EXPECT_FALSE(peer.caught_up) << "it answers, and stores nothing";
}

TEST_F(a_hung_disk, of_a_follower_sends_its_readers_to_the_leader) {
  c.defaults.follower_reads = true;
  found(3);
  const auto hung = c.follower();
  hangs(hung);
  c.put("after", "2");
  c.world.run_for(timeouts(3));
  const auto said = c.ask<kv::reply>(
    hung, kv::request{kv::read_request{"after", kv::consistency::linearizable}});
  ASSERT_TRUE(said) << "it would wait for its disk";
  ASSERT_TRUE(std::holds_alternative<error>(*said));
  EXPECT_EQ(std::get<error>(*said).code, errc::not_leader);
}

TEST_F(a_hung_disk, of_a_leader_with_a_lease_keeps_to_it) {
  c.policy.lease_ms = 1'000;
  found(3);
  const auto old = c.leader();
  hangs(old);
  ask_for_a_write(old);
  EXPECT_TRUE(is_led_by_another_than(old, timeouts(3))) << "a handover waits for no lease";
  EXPECT_EQ(c.put("after", "2").outcome, errc::none);
}

TEST_F(a_hung_disk, of_a_founder_is_told_and_founds_when_it_answers) {
  c.add();
  c.world.run_for(sim::ms(100));
  hangs(0);
  std::optional<ops::provision_reply> got;
  c.world.ask(0, membership::provision_request{"sim", c.policy},
              [&got](const reply_body& said) { got = std::get<ops::provision_reply>(said); });
  c.world.run_for(timeouts(5));
  EXPECT_FALSE(got);
  EXPECT_TRUE(is_told(0));
  answers(0);
  ASSERT_TRUE(c.comes_true([&got] { return got.has_value(); }));
  EXPECT_EQ(got->refusal.code, errc::none);
}

TEST_F(a_hung_disk, of_a_newcomer_is_told_and_it_joins_when_it_answers) {
  found(1);
  const auto fresh = c.add();
  hangs(fresh);
  c.world.run_for(timeouts(5));
  EXPECT_TRUE(is_told(fresh));
  EXPECT_FALSE(c.world.at(fresh).node->joined());
  answers(fresh);
  EXPECT_TRUE(c.comes_true([&] { return c.world.at(fresh).node->joined(); }));
}

/// It hears nobody until its disk knows who it is, and would look like a quiet one.
TEST_F(a_hung_disk, lets_nobody_watch_a_node_that_has_just_started) {
  found(3);
  const auto late = c.follower();
  hangs(late);
  c.world.crash(late, false);
  c.world.start(late);
  errc heard = errc::none;
  const auto id = c.world.connect(
    late, base::random{1},
    [&heard](const kv::watch_notification& said) {
      if (const auto* over = std::get_if<kv::watch_ended>(&said))
        heard = over->reason.code;
    },
    [] {});
  kv::watch_begin all;
  all.id = kv::watch_id{1};
  all.from = revision{1};
  c.world.watch(id, {all});
  EXPECT_TRUE(c.comes_true([&] { return heard == errc::no_leader; }, sim::ms(100)))
    << to_string(heard);
}

} // namespace
} // namespace quorate::driver
