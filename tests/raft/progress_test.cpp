// What a leader knows of a peer: the state machine of `progress.hpp`.

#include "runtime/raft/progress.hpp"

#include "tests/raft/group.hpp"

#include <gtest/gtest.h>

namespace quorate::raft::test {
namespace {

progress fresh(std::uint64_t next, std::size_t window = 3) {
  progress::initial_state from;
  from.next.value = next;
  from.leader_last_index.value = next - 1;
  from.first_valid_round = 4;
  from.inflight = {window, 1'000};
  return progress{group::replica_of(2), from};
}

progress replicating(std::uint64_t match) {
  auto p = fresh(match + 1);
  p.on_append_sent(log_index{match}, log_index{}, 0);
  p.on_append_accepted(log_index{match}, log_index{1});
  return p;
}

snapshot_sender image_at(std::uint64_t index) {
  auto image = std::make_shared<snapshot>();
  image->last = {log_index{index}, term{1}};
  return {image, {100, 2}, 0};
}

TEST(a_probe, is_sent_once_until_it_is_answered_or_a_heartbeat_is) {
  auto p = fresh(10);
  EXPECT_TRUE(p.may_send_entries());
  p.on_append_sent(log_index{12}, log_index{}, 10);
  EXPECT_FALSE(p.may_send_entries());
  EXPECT_EQ(p.next(), log_index{10}) << "a probe isn't optimistic";
  p.on_heartbeat_reply();
  EXPECT_TRUE(p.may_send_entries());
  p.on_append_accepted(log_index{12}, log_index{1});
  EXPECT_EQ(p.state(), progress_state::replicate);
  EXPECT_EQ(p.match(), log_index{12});
  EXPECT_EQ(p.next(), log_index{13});
}

TEST(a_rejected_probe, goes_back_to_where_the_logs_can_agree) {
  auto p = fresh(10);
  p.on_append_sent(log_index{9}, log_index{}, 0);
  EXPECT_TRUE(p.on_append_rejected(log_index{9}, log_index{5}));
  EXPECT_EQ(p.next(), log_index{6});
  EXPECT_TRUE(p.may_send_entries());
  EXPECT_EQ(p.match(), log_index{0}) << "a hint is no match (CCF #5325)";
  EXPECT_FALSE(p.on_append_rejected(log_index{9}, log_index{2})) << "old news";
  EXPECT_EQ(p.next(), log_index{6});
}

TEST(a_window, bounds_what_is_unanswered) {
  auto p = replicating(5);
  for (std::uint64_t i = 6; i <= 8; ++i) {
    ASSERT_TRUE(p.may_send_entries());
    p.on_append_sent(log_index{i}, log_index{}, 10);
  }
  EXPECT_FALSE(p.may_send_entries());
  p.on_append_accepted(log_index{7}, log_index{1});
  EXPECT_TRUE(p.may_send_entries());
  EXPECT_EQ(p.inflight().size(), 1U);
  EXPECT_EQ(p.next(), log_index{9});
}

TEST(a_window, is_full_when_its_bytes_are) {
  auto p = replicating(5);
  p.on_append_sent(log_index{6}, log_index{}, 999);
  EXPECT_TRUE(p.may_send_entries());
  p.on_append_sent(log_index{7}, log_index{}, 5'000); // One goes whatever its size.
  EXPECT_FALSE(p.may_send_entries());
  p.on_append_accepted(log_index{6}, log_index{1});
  EXPECT_FALSE(p.may_send_entries());
  p.on_append_accepted(log_index{7}, log_index{1});
  EXPECT_TRUE(p.may_send_entries());
  EXPECT_EQ(p.inflight().bytes(), 0U);
}

// R7 (openraft #1500)
TEST(a_delayed_rejection, is_ignored_and_match_never_falls) {
  auto p = replicating(8);
  EXPECT_FALSE(p.on_append_rejected(log_index{8}, log_index{3}));
  EXPECT_FALSE(p.on_append_rejected(log_index{5}, log_index{3}));
  EXPECT_EQ(p.match(), log_index{8});
  EXPECT_EQ(p.state(), progress_state::replicate);
  p.on_append_accepted(log_index{4}, log_index{1});
  EXPECT_EQ(p.match(), log_index{8});
}

TEST(a_rejection_beyond_the_match, probes_again_but_not_below_it) {
  auto p = replicating(5);
  p.on_append_sent(log_index{9}, log_index{}, 10);
  EXPECT_TRUE(p.on_append_rejected(log_index{9}, log_index{2}));
  EXPECT_EQ(p.state(), progress_state::probe);
  EXPECT_EQ(p.next(), log_index{6});
  EXPECT_EQ(p.inflight().size(), 0U);
}

TEST(an_image, stops_appends_until_it_has_arrived) {
  auto p = fresh(10);
  p.begin_snapshot(image_at(20));
  EXPECT_FALSE(p.may_send_entries());
  EXPECT_FALSE(p.on_append_rejected(log_index{9}, log_index{0}));
  p.on_append_accepted(log_index{3}, log_index{15}); // The log begins later than that.
  EXPECT_EQ(p.state(), progress_state::snapshot);
  p.on_append_accepted(log_index{20}, log_index{15});
  EXPECT_EQ(p.state(), progress_state::replicate);
  EXPECT_EQ(p.next(), log_index{21});
}

TEST(an_image, that_the_log_has_left_behind_is_followed_by_another) {
  auto p = fresh(10);
  p.begin_snapshot(image_at(20));
  p.on_append_accepted(log_index{20}, log_index{40});
  EXPECT_EQ(p.state(), progress_state::probe);
  EXPECT_EQ(p.next(), log_index{21});
}

TEST(an_unreachable_peer, is_probed_from_its_match) {
  auto p = replicating(5);
  p.on_append_sent(log_index{9}, log_index{}, 10);
  p.mark_unreachable();
  EXPECT_EQ(p.state(), progress_state::probe);
  EXPECT_EQ(p.next(), log_index{6});
}

TEST(a_learner, is_caught_up_when_it_lacks_little_or_a_round_was_fast) {
  auto p = fresh(1001);
  EXPECT_FALSE(p.caught_up(log_index{1000}, 0, 10, 64)) << "never heard of";
  p.record_reply(1, 4);
  p.on_append_sent(log_index{1000}, log_index{}, 10);
  p.on_append_accepted(log_index{990}, log_index{1});
  EXPECT_TRUE(p.caught_up(log_index{1000}, 2, 10, 64));
  EXPECT_FALSE(p.caught_up(log_index{1000}, 12, 10, 64)) << "silent since";
  EXPECT_FALSE(p.caught_up(log_index{2000}, 2, 10, 64)) << "far behind";
  p.record_reply(5, 4);
  p.on_append_accepted(log_index{1000}, log_index{1});
  p.update_catch_up_round(log_index{2000}, 5); // The first round took five ticks.
  EXPECT_TRUE(p.caught_up(log_index{2000}, 6, 10, 64));
  p.record_reply(15, 4);
  EXPECT_FALSE(p.caught_up(log_index{2000}, 15, 10, 64)) << "the second takes too long";
}

TEST(a_learner, that_answers_and_stores_nothing_isnt_caught_up) {
  auto p = replicating(995);
  const log_index last{1000};
  for (std::uint64_t now = 1; now <= 12; ++now) {
    p.record_reply(now, 4);
    p.update_stall_timer(last, now);
    EXPECT_EQ(p.caught_up(last, now, 10, 64), now < 11) << now;
  }
  p.on_append_accepted(log_index{996}, log_index{1});
  p.update_stall_timer(last, 13);
  EXPECT_TRUE(p.caught_up(last, 13, 10, 64)) << "it gets on";
  p.on_append_accepted(last, log_index{1});
  for (std::uint64_t now = 14; now <= 40; ++now) {
    p.record_reply(now, 4);
    p.update_stall_timer(last, now);
  }
  EXPECT_TRUE(p.caught_up(last, 40, 10, 64)) << "there was nothing to store";
}

} // namespace
} // namespace quorate::raft::test
