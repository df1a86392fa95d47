// When a node counts as alive, and when as ready for work.
#include "service/readiness.hpp"

#include "service/serving_state.hpp"
#include "tests/service/situations.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::service {

namespace {

using testing::ElementsAre;
using testing::IsEmpty;

std::vector<std::string> failing(const health& x) {
  std::vector<std::string> out;
  for (const auto& one : x.checks)
    if (!one.ok)
      out.push_back(one.name);
  EXPECT_EQ(x.ok, out.empty());
  return out;
}

std::vector<std::string> unready(const node_status& x, const readiness_options& options = {}) {
  return failing(readiness_of(x, options));
}

TEST(serving_state, is_ready_between_the_start_and_the_stop) {
  serving_state state;
  state.set_ready(false);
  EXPECT_FALSE(state.readiness().ok);
  state.set_ready(true);
  EXPECT_TRUE(state.readiness().ok);
  EXPECT_TRUE(state.begin_stop());
  EXPECT_FALSE(state.begin_stop());
  state.set_ready(true);
  EXPECT_FALSE(state.readiness().ok);
}

TEST(serving_state, delays_a_shutdown_only_while_it_is_used_and_has_a_quorum) {
  const auto at = [](int s) { return serving_state::clock::time_point{std::chrono::seconds{s}}; };
  serving_state state;
  EXPECT_FALSE(state.needs_shutdown_delay(at(0)));
  state.record_use(at(0));
  state.observe_leader(false, at(1));
  state.observe_leader(false, at(3));
  EXPECT_TRUE(state.needs_shutdown_delay(at(3)));
  state.observe_leader(false, at(4));
  EXPECT_FALSE(state.needs_shutdown_delay(at(4)));
  state.observe_leader(true, at(5));
  state.observe_leader(false, at(59));
  EXPECT_TRUE(state.needs_shutdown_delay(at(59)));
  EXPECT_FALSE(state.needs_shutdown_delay(at(60)));
}

TEST(a_node_is_ready, on_a_good_day) {
  EXPECT_THAT(unready(good_status()), IsEmpty());
}

TEST(a_node_is_ready, while_it_waits_outside_of_consensus) {
  auto x = good_status();
  x.position = "auto_join/outsider";
  x.has_log = false;
  x.commit = log_index{9'999};
  x.applied = {};
  EXPECT_THAT(unready(x), IsEmpty());
}

TEST(a_node_is_not_ready, before_it_has_joined) {
  auto x = good_status();
  x.id = {};
  x.position = "unprovisioned";
  EXPECT_THAT(unready(x), ElementsAre("joined"));
  x.id = node_id{1};
  x.position = "unknown";
  EXPECT_THAT(unready(x), ElementsAre("joined"));
}

TEST(a_node_is_not_ready, once_it_was_removed) {
  auto x = good_status();
  x.position = "removed";
  EXPECT_THAT(unready(x), ElementsAre("joined"));
}

TEST(a_node_is_not_ready, without_a_leader) {
  auto x = good_status();
  x.leader = {};
  EXPECT_THAT(unready(x), ElementsAre("knows_leader"));
}

TEST(a_node_is_not_ready, while_it_is_too_far_behind) {
  auto x = good_status();
  readiness_options options;
  options.applied_lag_max = 2;
  EXPECT_THAT(unready(x, options), IsEmpty());
  options.applied_lag_max = 1;
  EXPECT_THAT(unready(x, options), ElementsAre("applied_is_current"));
}

TEST(a_node_is_not_ready, while_it_is_parked_unless_it_was_started_as_a_spare) {
  auto x = good_status();
  x.position = "standby/outsider";
  x.has_log = false;
  EXPECT_THAT(unready(x), ElementsAre("not_parked"));
  readiness_options options;
  options.parked = true;
  EXPECT_THAT(unready(x, options), IsEmpty());
}

TEST(a_node_is_not_ready, while_its_disk_hangs) {
  auto x = good_status();
  x.counters.push_back({"storage_hangs_total", "", 2});
  x.counters.push_back({"storage_hangs_ended_total", "", 1});
  EXPECT_THAT(unready(x), ElementsAre("disk_answers"));
  EXPECT_THAT(failing(liveness_of(x)), IsEmpty()) << "a restart doesn't mend a disk";
  x.counters.back().value = 2;
  EXPECT_THAT(unready(x), IsEmpty());
}

TEST(a_node_is_not_ready, once_it_halted) {
  auto x = good_status();
  x.halted = make_error(errc::storage_failed);
  EXPECT_THAT(unready(x), ElementsAre("not_halted"));
}

TEST(a_node_is_not_ready, if_it_does_not_say_how_it_is) {
  const auto x = readiness_of(make_error(errc::deadline_exceeded), {});
  EXPECT_THAT(failing(x), ElementsAre("answers", "not_halted", "joined", "knows_leader",
                                      "applied_is_current", "disk_answers", "not_parked"));
}

TEST(a_readiness_tracker, asks_the_leader_until_the_next_server_may_stop_and_never_again) {
  readiness_tracker tracker{{}};
  int calls = 0;
  const auto evaluate = [&](const node_status& status, const result<std::string>& answer) {
    return tracker.evaluate(status, {}, 0, [&] {
      ++calls;
      return answer;
    });
  };
  auto leaderless = good_status();
  leaderless.leader = {};
  EXPECT_THAT(failing(evaluate(leaderless, std::string{})), ElementsAre("knows_leader"));
  EXPECT_THAT(failing(evaluate(good_status(), make_error(errc::deadline_exceeded))),
              ElementsAre("next_may_stop"));
  EXPECT_EQ(evaluate(good_status(), std::string{"n3 is down"}).checks.back().detail, "n3 is down");
  EXPECT_THAT(failing(evaluate(good_status(), std::string{})), IsEmpty());
  EXPECT_THAT(failing(evaluate(good_status(), std::string{"n3 is down"})), IsEmpty());
  EXPECT_EQ(calls, 3);
}

TEST(a_readiness_tracker, tolerates_an_election_but_not_a_lost_quorum) {
  readiness_tracker tracker{{}};
  const auto no_blocker = [] { return std::string{}; };
  ASSERT_TRUE(tracker.evaluate(good_status(), {}, 0, no_blocker).ok);
  tracker.observe(good_status(), 60'000);
  auto leaderless = good_status();
  leaderless.leader = {};
  EXPECT_TRUE(tracker.evaluate(leaderless, {}, 64'999, no_blocker).ok);
  EXPECT_THAT(failing(tracker.evaluate(leaderless, {}, 65'000, no_blocker)),
              ElementsAre("knows_leader"));
}

TEST(a_node_is_alive, unless_it_halted) {
  auto x = good_status();
  x.leader = {};
  EXPECT_THAT(failing(liveness_of(x)), IsEmpty());
  x.halted = make_error(errc::storage_failed);
  EXPECT_THAT(failing(liveness_of(x)), ElementsAre("not_halted"));
}

TEST(a_node_is_alive, also_if_it_is_too_busy_to_answer) {
  EXPECT_THAT(failing(liveness_of(make_error(errc::deadline_exceeded))), IsEmpty());
}

} // namespace

} // namespace quorate::service
