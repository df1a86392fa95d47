// How a node without a log finds the leader.
#include "runtime/driver/leader_search.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::driver {
namespace {

class a_search : public testing::Test {
public:
  a_search() {
    from.address = "me:1";
    from.seeds = {"me:1", "a:1", "b:1"};
  }
  /// The next that is asked, however long that takes.
  std::string next(bool registered = true) {
    now_ms = std::max(now_ms, subject.due_ms());
    return subject.next_request(now_ms, registered).value_or("nobody");
  }

  options from;
  std::uint64_t now_ms = 1'000;
  leader_search subject{from, base::random{1}};
};

TEST_F(a_search, asks_the_seeds_in_turn_and_never_its_own_node) {
  EXPECT_EQ(next(), "a:1");
  EXPECT_EQ(next(), "b:1");
  EXPECT_EQ(next(), "a:1");
}

TEST_F(a_search, follows_a_hint_soon_and_keeps_to_whoever_answers) {
  next();
  subject.on_hint("leader:1", now_ms);
  EXPECT_LE(subject.due_ms(), now_ms + from.tick_ms);
  EXPECT_EQ(next(), "leader:1");
  for (int i = 0; i < 5; ++i) {
    subject.on_reply("leader:1", now_ms, from.heartbeat_ms);
    EXPECT_EQ(next(), "leader:1");
  }
}

TEST_F(a_search, asks_others_when_the_leader_is_silent) {
  subject.on_reply("leader:1", now_ms, from.heartbeat_ms);
  EXPECT_EQ(next(), "leader:1");
  EXPECT_EQ(next(), "leader:1") << "one message may be lost";
  EXPECT_NE(next(), "leader:1");
}

TEST_F(a_search, asks_less_and_less_often_for_an_id) {
  next(false);
  const auto first_ms = subject.due_ms() - now_ms;
  for (int i = 0; i < 10; ++i)
    next(false);
  EXPECT_GT(subject.due_ms() - now_ms, 10 * first_ms);
  EXPECT_LE(subject.due_ms() - now_ms, 2 * from.join_backoff_ms_max);
}

TEST_F(a_search, asks_all_at_once_where_nobody_knows_a_leader_and_then_waits) {
  EXPECT_EQ(next(false), "a:1");
  const auto regular_ms = subject.due_ms();
  subject.on_leader_unknown(now_ms);
  EXPECT_LE(subject.due_ms(), now_ms + from.tick_ms);
  EXPECT_EQ(next(false), "b:1");
  subject.on_hint("", now_ms);
  EXPECT_EQ(next(false), "a:1") << "the list names this node, too";
  subject.on_leader_unknown(now_ms);
  EXPECT_EQ(subject.due_ms(), regular_ms);
}

TEST_F(a_search, asks_a_leader_later_and_later_that_has_others_before_it) {
  next(false);
  std::uint64_t waited_ms = 0;
  for (int i = 0; i < 4; ++i) {
    subject.on_queued("leader:1", now_ms);
    EXPECT_GT(subject.due_ms() - now_ms, waited_ms);
    waited_ms = subject.due_ms() - now_ms;
    EXPECT_EQ(next(false), "leader:1");
  }
  for (int i = 0; i < 9; ++i) {
    subject.on_queued("leader:1", now_ms);
    EXPECT_LE(subject.due_ms() - now_ms, 20 * from.join_backoff_ms_max);
    next(false);
  }
}

TEST_F(a_search, asks_the_members_of_the_newest_view_too) {
  membership::view newest;
  newest.members.emplace_back().address = "c:1";
  subject.on_view(newest);
  EXPECT_EQ(next(), "c:1");
  EXPECT_EQ(next(), "a:1");
}

} // namespace
} // namespace quorate::driver
