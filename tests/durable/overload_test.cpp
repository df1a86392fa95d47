// Tests what the engine gives up and reports when handlers are slow or hang, or much is due at
// once.
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

using testing::HasSubstr;

class durable_overload : public durable_delivery {
protected:
  /// Starts a handler of the entity `k` that doesn't return.
  call_id start_hung_handler() {
    request("k", "?");
    const auto call = enqueue("hang");
    hung = subject->next_invocation().value().activation;
    return call;
  }
  call_id enqueue(const std::string& message) {
    const call_id call{++last_call};
    incoming_request content{{}, message};
    content.arrived_ms = now.steady_ms;
    content.start_by_ms = now.steady_ms + 9'000;
    subject->request(call, "k", std::move(content), now.steady_ms + 10'000);
    return call;
  }
  void finish_hung_handler() {
    handler_result out;
    out.state = out.reply = std::string{"late"};
    subject->finished(hung, out);
    deliver();
  }
  std::vector<health_check> troubles() const {
    std::vector<health_check> out;
    for (const auto& each : subject->troubled_entities())
      out.push_back(each.check);
    return out;
  }

  activation_id hung{};
};

TEST_F(durable_overload, drops_a_held_up_request_whose_caller_has_left) {
  const auto running = start_hung_handler();
  const auto left = enqueue("a");
  const auto patient = enqueue("b");
  subject->cancel("k", running);
  subject->cancel("k", left);
  finish_hung_handler();
  EXPECT_EQ(replies[running], "late");
  EXPECT_EQ(replies[left], "overloaded");
  EXPECT_EQ(replies[patient], "lateb");
}

TEST_F(durable_overload, refuses_a_request_behind_a_hung_handler_before_its_deadline) {
  start_hung_handler();
  const auto held_up = enqueue("a");
  pass(8'900);
  EXPECT_EQ(replies.count(held_up), 0U);
  pass(200);
  EXPECT_EQ(replies[held_up], "overloaded");
}

TEST_F(durable_overload, starts_no_handler_that_would_miss_the_deadline) {
  actions["slow"] = [&](handler_result&) {
    subject->set_time(now = {now.steady_ms + 4'000, now.wall_ms + 4'000});
  };
  request("k", "?");
  const std::vector calls{enqueue("slow"), enqueue("slow"), enqueue("slow")};
  deliver();
  EXPECT_EQ(state_of("k"), "slowslow");
  EXPECT_EQ(replies[calls[2]], "overloaded");
}

TEST_F(durable_overload, reports_a_hung_handler_until_it_returns) {
  start_hung_handler();
  pass(options.handler_timeout_ms);
  EXPECT_THAT(problems, HasSubstr("k: The handler of"));
  EXPECT_EQ(troubles(), std::vector{health_check::hung_handlers});
  finish_hung_handler();
  EXPECT_TRUE(troubles().empty());
}

TEST_F(durable_overload, abandons_a_hung_handler_in_a_hand_off_and_discards_its_result) {
  const auto running = start_hung_handler();
  for (std::uint32_t shard = 0; shard < options.shard_count; ++shard)
    subject->drain(shard);
  pass(4'000);
  EXPECT_EQ(replies.count(running), 0U);
  pass(1'000);
  EXPECT_EQ(replies[running], "unreachable");
  finish_hung_handler();
  EXPECT_EQ(state_of("k"), "");
}

TEST_F(durable_overload, reports_a_message_that_is_a_minute_overdue) {
  start_hung_handler();
  add_message("k", "m");
  pass(59'000);
  EXPECT_THAT(troubles(), testing::Not(testing::Contains(health_check::overdue_deliveries)));
  pass(2'000);
  EXPECT_THAT(troubles(), testing::Contains(health_check::overdue_deliveries));
}

TEST_F(durable_overload, delivers_a_message_among_reminders_that_are_due_together) {
  int reminded = 0;
  int reminded_before_message = 0;
  actions = {{"s", reminds_after(1'000, "r")},
             {"r", [&](handler_result&) { ++reminded; }},
             {"m", [&](handler_result&) { reminded_before_message = reminded; }}};
  for (int key = 0; key < 3'000; ++key)
    request(std::to_string(key), "s");
  settle();
  advance(2'000);
  add_message("other", "m");
  deliver();
  EXPECT_EQ(reminded, 3'000);
  EXPECT_EQ(state_of("other"), "m");
  EXPECT_LT(reminded_before_message, 1'500);
}

TEST_F(durable_overload, logs_and_shortens_the_isolation_after_unrelated_crashes) {
  owner_record crashed;
  for (int key = 0; crashed.suspects.size() < 200; ++key)
    if (shard_of(std::to_string(key)) == 0) {
      add_message(std::to_string(key), "m");
      crashed.suspects.push_back({std::to_string(key), 0, 0});
    }
  put(keys.owner(0), write_record(crashed));
  replace_engine();
  int commit_count = 0;
  for (; write; ++commit_count)
    commit();
  EXPECT_EQ(keys_in(folder::inbox), 0U);
  EXPECT_LT(commit_count, 50);
  EXPECT_THAT(problems, HasSubstr("Suspected entities: 200."));
}

} // namespace

} // namespace quorate::durable
