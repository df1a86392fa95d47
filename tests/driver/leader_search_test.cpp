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
  std::string advance_to_next_request(bool registered = true) {
    now_ms = std::max(now_ms, search_under_test.next_request_ms());
    return search_under_test.take_target_if_request_due(now_ms, registered).value_or("nobody");
  }

  options settings;
  std::uint64_t now_ms = 1'000;
  leader_search search_under_test{settings, base::random{1}};
};

TEST_F(a_leader_search, tries_the_seeds_round_robin_and_skips_itself) {
  EXPECT_EQ(advance_to_next_request(), "a:1");
  EXPECT_EQ(advance_to_next_request(), "b:1");
  EXPECT_EQ(advance_to_next_request(), "a:1");
}

TEST_F(a_leader_search, follows_a_hint_and_stays_with_a_responding_leader) {
  advance_to_next_request();
  search_under_test.on_leader_hint("leader:1", now_ms);
  EXPECT_LE(search_under_test.next_request_ms(), now_ms + settings.tick_ms);
  EXPECT_EQ(advance_to_next_request(), "leader:1");
  for (int i = 0; i < 5; ++i) {
    search_under_test.on_reply("leader:1", now_ms, settings.heartbeat_ms);
    EXPECT_EQ(advance_to_next_request(), "leader:1");
  }
}

TEST_F(a_leader_search, tries_other_nodes_when_the_leader_is_unresponsive) {
  search_under_test.on_reply("leader:1", now_ms, settings.heartbeat_ms);
  EXPECT_EQ(advance_to_next_request(), "leader:1");
  EXPECT_EQ(advance_to_next_request(), "leader:1") << "one message may be lost";
  EXPECT_NE(advance_to_next_request(), "leader:1");
}

TEST_F(a_leader_search, tries_another_node_at_the_regular_time_when_the_leader_is_down) {
  search_under_test.on_leader_hint("a:1", now_ms);
  EXPECT_EQ(advance_to_next_request(), "a:1");
  search_under_test.on_reply("a:1", now_ms, settings.heartbeat_ms);
  search_under_test.on_peer_down("b:1");
  EXPECT_EQ(advance_to_next_request(), "a:1");
  const auto regular_ms = search_under_test.next_request_ms();
  search_under_test.on_peer_down("a:1");
  EXPECT_EQ(search_under_test.next_request_ms(), regular_ms);
  EXPECT_EQ(advance_to_next_request(), "b:1") << "although a:1 is next in the list";
}

TEST_F(a_leader_search, sends_a_hinted_leader_one_heartbeat_but_two_registrations) {
  search_under_test.on_leader_hint("leader:1", now_ms);
  EXPECT_EQ(advance_to_next_request(), "leader:1");
  EXPECT_NE(advance_to_next_request(), "leader:1");
  search_under_test.on_leader_hint("leader:1", now_ms);
  EXPECT_EQ(advance_to_next_request(false), "leader:1");
  EXPECT_EQ(advance_to_next_request(false), "leader:1");
}

TEST_F(a_leader_search, repeats_the_only_known_address) {
  settings.seeds = {"a:1", "me:1"};
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(advance_to_next_request(), "a:1");
}

TEST_F(a_leader_search, backs_off_between_registrations) {
  advance_to_next_request(false);
  const auto first_ms = search_under_test.next_request_ms() - now_ms;
  for (int i = 0; i < 10; ++i)
    advance_to_next_request(false);
  EXPECT_GT(search_under_test.next_request_ms() - now_ms, 10 * first_ms);
  EXPECT_LE(search_under_test.next_request_ms() - now_ms, 2 * settings.join_backoff_ms_max);
}

TEST_F(a_leader_search, tries_all_seeds_before_backing_off_if_none_knows_a_leader) {
  EXPECT_EQ(advance_to_next_request(false), "a:1");
  const auto regular_ms = search_under_test.next_request_ms();
  search_under_test.on_leader_unknown(now_ms);
  EXPECT_LE(search_under_test.next_request_ms(), now_ms + settings.tick_ms);
  EXPECT_EQ(advance_to_next_request(false), "b:1");
  search_under_test.on_leader_hint("", now_ms);
  EXPECT_EQ(advance_to_next_request(false), "a:1") << "the list names this node, too";
  search_under_test.on_leader_unknown(now_ms);
  EXPECT_EQ(search_under_test.next_request_ms(), regular_ms);
}

TEST_F(a_leader_search, backs_off_while_queued_at_the_leader) {
  advance_to_next_request(false);
  std::uint64_t waited_ms = 0;
  for (int i = 0; i < 4; ++i) {
    search_under_test.on_registration_queued("leader:1", now_ms);
    EXPECT_GT(search_under_test.next_request_ms() - now_ms, waited_ms);
    waited_ms = search_under_test.next_request_ms() - now_ms;
    EXPECT_EQ(advance_to_next_request(false), "leader:1");
  }
  for (int i = 0; i < 9; ++i) {
    search_under_test.on_registration_queued("leader:1", now_ms);
    EXPECT_LE(search_under_test.next_request_ms() - now_ms, 20 * settings.join_backoff_ms_max);
    advance_to_next_request(false);
  }
}

TEST_F(a_leader_search, also_tries_the_members_of_the_latest_view) {
  membership::view newest;
  newest.members.emplace_back().address = "c:1";
  search_under_test.on_cluster_view(newest);
  EXPECT_EQ(advance_to_next_request(), "c:1");
  EXPECT_EQ(advance_to_next_request(), "a:1");
}

} // namespace
} // namespace quorate::driver
