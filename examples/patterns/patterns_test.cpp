// The tests of the patterns in docs/patterns.md.
#include "examples/patterns/approval.hpp"
#include "examples/patterns/archive.hpp"
#include "examples/patterns/broadcast.hpp"
#include "examples/patterns/fan_out.hpp"
#include "examples/patterns/leaderboard.hpp"
#include "examples/patterns/semaphore.hpp"
#include "examples/patterns/webhooks.hpp"

#include <gtest/gtest.h>
#include <quorate/testing/durable_set.hpp>

#include <set>

namespace approval {
namespace {

using namespace std::chrono_literals;

/// A `durable_set` starts on this Tuesday, 2030-01-01.
const quorate::timestamp first_day{1'893'456'000s};

TEST(approval_pattern, a_decision_answers_the_waiting_workflow) {
  quorate::testing::durable_set subject{expenses, behavior()};
  subject.set_caller("ada");
  ASSERT_TRUE(subject.request("e1", submit{first_day + 240h, "bob"}));
  subject.set_caller("bob");
  const auto waiter = subject.start_question("e1", await_verdict{}, "trip");
  subject.advance(7 * 24h);
  EXPECT_TRUE(waiter.is_waiting());
  EXPECT_EQ(subject.sent<notify>().size(), 1U + 5U);
  ASSERT_TRUE(subject.request("e1", decide{verdict::approved}));
  EXPECT_EQ(waiter.get().value(), verdict::approved);
  EXPECT_EQ(subject.log(), std::vector<std::string>{"decided"});
  EXPECT_TRUE(subject.items(quorate::durable_item_kind::reminder).empty());
}

TEST(approval_pattern, the_deadline_decides_if_the_approver_does_not) {
  quorate::testing::durable_set subject{expenses, behavior()};
  subject.set_caller("ada");
  ASSERT_TRUE(subject.request("e1", submit{first_day + 2h, "bob"}));
  subject.set_caller("bob");
  const auto waiter = subject.start_request("e1", await_verdict{}, {{}, 3h});
  subject.advance(2h - 1ms);
  EXPECT_TRUE(waiter.is_waiting());
  subject.advance(1ms);
  EXPECT_EQ(waiter.get().value(), verdict::expired);
  EXPECT_EQ(subject.request("e1", decide{verdict::approved}).error().message, "not_open");
}

TEST(approval_pattern, only_the_approver_decides) {
  quorate::testing::durable_set subject{expenses, behavior()};
  const submit lunch{first_day + 2h, "bob"};
  for (const auto* submitter : {"", "bob"}) {
    subject.set_caller(submitter);
    EXPECT_EQ(subject.request("e1", lunch).error().message, "needs_two_people");
  }
  subject.set_caller("ada");
  ASSERT_TRUE(subject.request("e1", lunch));
  for (const auto* other : {"", "ada"}) {
    subject.set_caller(other);
    EXPECT_EQ(subject.request("e1", decide{verdict::approved}).error().message, "not_the_approver");
  }
}

} // namespace
} // namespace approval

namespace fan_out {
namespace {

TEST(fan_out_pattern, the_last_reply_completes_the_document) {
  quorate::testing::durable_set subject{documents, behavior()};
  const auto waiter = subject.start_request("d1", await_size{});
  ASSERT_TRUE(subject.request("d1", start{128}));
  for (int page = 0; page < 128; ++page) {
    EXPECT_TRUE(waiter.is_waiting());
    subject.reply<render>("d1", 10);
  }
  EXPECT_EQ(waiter.get().value(), 1'280);
}

TEST(fan_out_pattern, a_failure_cancels_the_other_jobs) {
  quorate::testing::durable_set subject{documents, behavior()};
  ASSERT_TRUE(subject.request("d1", start{128}));
  const auto waiter = subject.start_request("d1", await_size{});
  subject.reply<render>("d1", quorate::refuse("no font"));
  EXPECT_EQ(waiter.get().error().message, "failed: no font");
  subject.reply<render>("d1", 10); // A job that was already running.
  EXPECT_EQ(subject.state("d1")->bytes, 0);
  EXPECT_TRUE(subject.problems().empty());
}

TEST(fan_out_pattern, a_cancellation_after_the_last_reply_keeps_the_result) {
  quorate::testing::durable_set subject{documents, behavior()};
  ASSERT_TRUE(subject.request("d1", start{1}));
  EXPECT_EQ(subject.sent<render>().at(0).message.document, "d1");
  subject.reply<render>("d1", 10);
  ASSERT_TRUE(subject.request("d1", cancel{}));
  EXPECT_EQ(subject.request("d1", await_size{}).value(), 10);
}

} // namespace
} // namespace fan_out

namespace semaphore {
namespace {

using namespace std::chrono_literals;

TEST(semaphore_pattern, waiters_get_released_and_expired_permits_in_their_order) {
  quorate::testing::durable_set subject{semaphores, behavior()};
  ASSERT_TRUE(subject.request("db", acquire{"a"}));
  subject.advance(1min);
  ASSERT_TRUE(subject.request("db", acquire{"b"}));
  const auto third = subject.start_question("db", acquire{"c"}, "c");
  const auto fourth = subject.start_question("db", acquire{"d"}, "d");
  ASSERT_TRUE(subject.request("db", release{"b"}));
  EXPECT_TRUE(third.get());
  subject.advance(4min - 1ms);
  EXPECT_TRUE(fourth.is_waiting());
  subject.advance(1ms);
  EXPECT_TRUE(fourth.get());
  EXPECT_EQ(subject.state("db")->expiries.count("a"), 0U);
}

TEST(semaphore_pattern, a_release_runs_only_the_first_waiters) {
  int runs = 0;
  const auto counts_runs = [&runs](entity& self, const acquire& request) {
    ++runs;
    return on_acquire(self, request);
  };
  quorate::testing::durable_set subject{
    semaphores,
    quorate::durable_behavior<permits>{}.on<acquire>(counts_runs).on<release>(on_release)};
  ASSERT_TRUE(subject.request("db", acquire{"holder"}));
  ASSERT_TRUE(subject.request("db", acquire{"0"}));
  constexpr int count = 100;
  for (int number = 1; number <= count; ++number) {
    subject.advance(1ms);
    subject.start_question("db", acquire{std::to_string(number)}, std::to_string(number));
  }
  for (int number = 0; number < count; ++number)
    ASSERT_TRUE(subject.request("db", release{std::to_string(number)}));
  EXPECT_EQ(subject.state("db")->expiries.count(std::to_string(count)), 1U);
  EXPECT_LE(runs, 4 * count);
}

TEST(semaphore_pattern, a_task_returns_a_permit_that_arrives_after_its_stop) {
  quorate::testing::durable_set subject{tasks, task_behavior()};
  ASSERT_TRUE(subject.request("t1", start{}));
  ASSERT_TRUE(subject.request("t1", stop{}));
  ASSERT_TRUE(subject.request("t1", start{}));
  const auto late = subject.sent<acquire>().at(0).message.holder;
  subject.reply<acquire>("t1", {}, "db");
  EXPECT_EQ(subject.sent<release>().at(0).message.holder, late);
  EXPECT_NE(subject.state("t1")->holder, late);
  EXPECT_FALSE(subject.state("t1")->has_permit);
}

} // namespace
} // namespace semaphore

namespace webhooks {
namespace {

TEST(webhooks_pattern, a_backlog_of_ten_megabytes_drains_in_order) {
  constexpr std::uint64_t count = 5'000;
  quorate::testing::durable_set subject{endpoints, behavior()};
  for (std::uint64_t number = 1; number <= count; ++number)
    ASSERT_TRUE(subject.request("shop", event{std::string(2'000, 'x')}));
  subject.reply<post>("shop", quorate::make_error(quorate::errc::unreachable));
  for (std::uint64_t number = 1; number <= count; ++number)
    ASSERT_TRUE(subject.reply<post>("shop", {}));
  const auto sent = subject.sent<post>();
  ASSERT_EQ(sent.size(), count + 1);
  for (std::uint64_t number = 1; number <= count; ++number)
    EXPECT_EQ(sent[number].message.number, number);
  EXPECT_TRUE(subject.rows(backlog, "shop").empty());
}

TEST(webhooks_pattern, a_refused_or_cancelled_event_blocks_no_later_event) {
  quorate::testing::durable_set subject{endpoints, behavior()};
  for (const auto* body : {"refused", "cancelled", "\xff"})
    ASSERT_TRUE(subject.request("shop", event{body}));
  subject.reply<post>("shop", quorate::refuse("gone"));
  subject.reply<post>("shop", quorate::make_error(quorate::errc::key_absent));
  EXPECT_EQ(subject.sent<post>().back().message.body, "\xff");
  EXPECT_EQ(subject.rows(set_aside, "shop").size(), 2U);
}

} // namespace
} // namespace webhooks

namespace archive {
namespace {

TEST(archive_pattern, an_idle_log_keeps_no_rows_and_its_pages_have_each_entry_once) {
  quorate::testing::durable_set subject{logs, log_behavior()};
  for (int number = 1; number <= 250; ++number)
    ASSERT_TRUE(subject.request("room", entry{std::to_string(number)}));
  EXPECT_EQ(subject.rows(recent, "room").size(), 50U);
  subject.advance(std::chrono::hours{48});
  EXPECT_TRUE(subject.rows(recent, "room").empty());
  std::uint64_t next = 1;
  for (const auto& sent : subject.sent<page>()) {
    EXPECT_EQ(sent.message.first, next);
    for (const auto& each : sent.message.entries)
      EXPECT_EQ(each.text, std::to_string(next++));
  }
  EXPECT_EQ(next, 251U);
}

} // namespace
} // namespace archive

namespace leaderboard {
namespace {

TEST(leaderboard_pattern, lists_the_latest_score_of_each_player_from_the_top) {
  quorate::testing::durable_set subject{players, behavior()};
  for (const auto& [player, points] :
       {std::pair{"ada", 5}, {"bob", -3}, {"cy", 300}, {"ada", 7}, {"cy", 1}})
    ASSERT_TRUE(subject.request(player, score{points}));
  const auto best = subject.list(by_points.all(), top(2)).value();
  EXPECT_EQ(best.entities, (std::vector<std::string>{"ada", "cy"}));
  EXPECT_EQ(best.keys, (std::vector<std::int64_t>{7, 1}));
}

} // namespace
} // namespace leaderboard

namespace broadcast {
namespace {

TEST(broadcast_pattern, reaches_each_of_ten_thousand_followers_once) {
  constexpr std::size_t count = 10'000;
  quorate::testing::durable_set subject{authors, behavior()};
  for (std::size_t number = 0; number < count; ++number)
    ASSERT_TRUE(subject.request("ada", follower{std::to_string(number)}));
  ASSERT_TRUE(subject.request("ada", publish{"hello"}));
  const auto sent = subject.sent<post>();
  std::set<std::string> reached;
  for (const auto& each : sent)
    reached.insert(each.key);
  EXPECT_EQ(sent.size(), count);
  EXPECT_EQ(reached.size(), count);
}

} // namespace
} // namespace broadcast
