// What an import does to the timers of its target.
#include "runtime/durable/operator/import_plan.hpp"

#include <gtest/gtest.h>

namespace quorate::durable::import_plan_test {
namespace {

constexpr std::uint64_t now_ms = 1'000;

delivery timer_at(std::uint64_t due_ms, std::uint64_t period_ms = 0) {
  return to_timer({"r", due_ms, period_ms}, shared_bytes::copy_of("message"));
}

entity_content entity_of(std::string_view state, reminder_list timers) {
  return {"k", shared_bytes::copy_of(state), {}, std::move(timers)};
}

import_plan plan(const import_request& request, const entity_content& target,
                 const entity_content& line) {
  return plan_import(request, {entity_digest(target.state.view(), {}), target.timers}, line,
                     now_ms);
}

/// Plans the repair of a state that was exported with `exported`, and now has `current`.
import_plan repair(const reminder_list& exported, const reminder_list& current,
                   const reminder_list& edited) {
  return plan({{}, stamp_of(entity_of("old", exported))}, entity_of("old", current),
              entity_of("new", edited));
}

TEST(import_plan, a_reminder_that_has_fired_or_moved_is_a_conflict) {
  const reminder_list exported{timer_at(500)};
  EXPECT_EQ(repair(exported, exported, exported).reply.verdict, import_verdict::accepted);
  EXPECT_EQ(repair(exported, {}, exported).reply.verdict, import_verdict::other_stamp);
  EXPECT_EQ(repair(exported, {timer_at(501)}, exported).reply.verdict, import_verdict::other_stamp);
}

TEST(import_plan, a_repeating_reminder_repeats_no_occurrence_and_can_be_moved) {
  const reminder_list exported{timer_at(500, 100)};
  const reminder_list current{timer_at(1'100, 100)};
  const auto kept = repair(exported, current, exported);
  EXPECT_EQ(kept.reply.verdict, import_verdict::accepted);
  EXPECT_TRUE(kept.timer_changes.empty());
  const auto moved = plan({{}, stamp_of(entity_of("s", exported))}, entity_of("s", current),
                          entity_of("s", {timer_at(5'000, 100)}));
  EXPECT_EQ(moved.reply.verdict, import_verdict::accepted);
  EXPECT_EQ(moved.timer_changes.at(1).due_ms, 5'000U);
}

TEST(import_plan, the_retries_of_a_reminder_allow_a_repair) {
  auto failed = timer_at(500);
  failed.attempts = 1;
  auto failed_again = timer_at(2'000);
  failed_again.attempts = 2;
  EXPECT_EQ(repair({failed}, {failed_again}, {timer_at(500)}).reply.verdict,
            import_verdict::accepted);
}

TEST(import_plan, a_first_part_cancels_the_timers_and_reports_their_times_for_the_last) {
  const auto target = entity_of("old", {timer_at(1'100, 100)});
  const auto line = entity_of("new", {timer_at(500, 100)});
  const auto first = plan({{{}, {}, false}, stamp_of(target), 1}, target, line);
  ASSERT_EQ(first.timer_changes.size(), 1U);
  EXPECT_TRUE(first.timer_changes[0].message.empty());
  EXPECT_EQ(first.reply.added, stamp_of(entity_of("new", {})));
  EXPECT_EQ(first.reply.due_ms, std::vector<std::uint64_t>{1'100});
}

TEST(import_plan, a_line_without_timers_takes_a_stamp_of_0_7_0_and_no_foreign_timers) {
  const auto target = entity_of("old", {timer_at(5'000)});
  const auto line = entity_of("new", {});
  import_request request;
  request.keeps_timers = true;
  EXPECT_EQ(plan(request, entity_of("", target.timers), line).reply.verdict,
            import_verdict::other_stamp);
  for (const auto stamp : {entity_digest("old", {}), stamp_of(target)}) {
    request.expected = stamp;
    request.is_own_stamp = true;
    EXPECT_EQ(plan(request, target, line).reply.verdict, import_verdict::accepted);
    EXPECT_TRUE(plan(request, target, line).timer_changes.empty());
    request.is_own_stamp = false;
    EXPECT_EQ(plan(request, target, line).reply.verdict, import_verdict::foreign_timers);
  }
}

TEST(import_plan, a_request_has_another_version_than_in_0_7_0) {
  auto message = write_operator_request(import_request{});
  EXPECT_TRUE(read_operator_request<import_request>(message));
  message[import_request::name.size() + 1] = 1;
  EXPECT_TRUE(is_request_of<import_request>(message));
  EXPECT_FALSE(read_operator_request<import_request>(message));
}

} // namespace
} // namespace quorate::durable::import_plan_test
