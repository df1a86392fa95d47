// Tests how a node without a log finds the leader.
#include "runtime/driver/leader_search.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::driver {
namespace {

class a_leader_search : public testing::Test {
public:
  a_leader_search() {
    settings.address = "me:1";
    settings.seeds = {"me:1", "a:1", "b:1"};
  }
  /// Advances the time to the next request and returns its target.
  std::string next_target(bool registered = true) {
    now_ms = std::max(now_ms, subject.next_request_ms());
    return subject.take_target_if_request_due(now_ms, registered).value_or("nobody");
  }

  options settings;
  std::uint64_t now_ms = 1'000;
  leader_search subject{settings, base::random{1}};
};

TEST_F(a_leader_search, tries_the_seeds_round_robin_and_skips_itself) {
  EXPECT_EQ(next_target(), "a:1");
  EXPECT_EQ(next_target(), "b:1");
  EXPECT_EQ(next_target(), "a:1");
}

TEST_F(a_leader_search, follows_a_hint_and_stays_with_a_responding_leader) {
  next_target();
  subject.on_leader_hint("leader:1", now_ms);
  EXPECT_LE(subject.next_request_ms(), now_ms + settings.tick_ms);
  EXPECT_EQ(next_target(), "leader:1");
  for (int i = 0; i < 5; ++i) {
    subject.on_reply("leader:1", now_ms, settings.heartbeat_ms);
    EXPECT_EQ(next_target(), "leader:1");
  }
}

TEST_F(a_leader_search, tries_other_nodes_when_the_leader_is_unresponsive) {
  subject.on_reply("leader:1", now_ms, settings.heartbeat_ms);
  EXPECT_EQ(next_target(), "leader:1");
  EXPECT_EQ(next_target(), "leader:1") << "one message may be lost";
  EXPECT_NE(next_target(), "leader:1");
}

TEST_F(a_leader_search, backs_off_between_registrations) {
  next_target(false);
  const auto first_ms = subject.next_request_ms() - now_ms;
  for (int i = 0; i < 10; ++i)
    next_target(false);
  EXPECT_GT(subject.next_request_ms() - now_ms, 10 * first_ms);
  EXPECT_LE(subject.next_request_ms() - now_ms, 2 * settings.join_backoff_ms_max);
}

TEST_F(a_leader_search, tries_all_seeds_before_backing_off_if_none_knows_a_leader) {
  EXPECT_EQ(next_target(false), "a:1");
  const auto regular_ms = subject.next_request_ms();
  subject.on_leader_unknown(now_ms);
  EXPECT_LE(subject.next_request_ms(), now_ms + settings.tick_ms);
  EXPECT_EQ(next_target(false), "b:1");
  subject.on_leader_hint("", now_ms);
  EXPECT_EQ(next_target(false), "a:1") << "the list names this node, too";
  subject.on_leader_unknown(now_ms);
  EXPECT_EQ(subject.next_request_ms(), regular_ms);
}

TEST_F(a_leader_search, backs_off_while_queued_at_the_leader) {
  next_target(false);
  std::uint64_t waited_ms = 0;
  for (int i = 0; i < 4; ++i) {
    subject.on_registration_queued("leader:1", now_ms);
    EXPECT_GT(subject.next_request_ms() - now_ms, waited_ms);
    waited_ms = subject.next_request_ms() - now_ms;
    EXPECT_EQ(next_target(false), "leader:1");
  }
  for (int i = 0; i < 9; ++i) {
    subject.on_registration_queued("leader:1", now_ms);
    EXPECT_LE(subject.next_request_ms() - now_ms, 20 * settings.join_backoff_ms_max);
    next_target(false);
  }
}

TEST_F(a_leader_search, also_tries_the_members_of_the_latest_view) {
  membership::view newest;
  newest.members.emplace_back().address = "c:1";
  subject.on_cluster_view(newest);
  EXPECT_EQ(next_target(), "c:1");
  EXPECT_EQ(next_target(), "a:1");
}

} // namespace
} // namespace quorate::driver
