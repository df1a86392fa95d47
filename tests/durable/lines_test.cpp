// Requests and questions that wait in line.
#include "tests/durable/delivery_fixture.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// The message `+` adds a permit to the entity `k`, and `-` waits in line for a permit. `ask` asks
/// for a permit.
class durable_lines : public durable_delivery {
protected:
  durable_lines() {
    actions["-"] = takes('+', '-');
    actions["ask"] = [this](handler_result& out) {
      out.messages.push_back({"set", "k", "-"});
      out.messages.back().question_tag = "tag";
      out.messages.back().question_id = std::to_string(++question_count_);
      out.questions.push_back({out.messages.back().question_id, {"set", "k", "tag"}});
    };
  }

  std::function<void(handler_result&)> takes(char given, char taken) {
    return [=, this](handler_result& out) {
      ++runs;
      const auto state = out.reply.view();
      if (std::ranges::count(state, taken) <= std::ranges::count(state, given)) {
        out.reply = "granted";
        return;
      }
      out = {make_error(errc::not_ready)};
      out.line = taken;
      out.wait_delay_ms = wait_delay_ms;
    };
  }
  call_id wait(const std::string& message = "-", const std::string& idempotency_key = {}) {
    return request("k", message, idempotency_key, {1, last_call + 1});
  }
  void change(const std::string& message, const std::string& key = "k") {
    request(key, message);
    settle();
  }

  int runs = 0;
  std::optional<std::uint64_t> wait_delay_ms;

private:
  int question_count_ = 0;
};

TEST_F(durable_lines, a_change_costs_the_same_for_any_number_of_requests) {
  std::vector<call_id> line(200);
  std::ranges::generate(line, [this] { return wait(); });
  for (const auto first : line) {
    ASSERT_EQ(replies.count(first), 0U);
    runs = 0;
    change("+");
    ASSERT_EQ(replies.at(first), "granted");
    ASSERT_LE(runs, 2);
  }
}

TEST_F(durable_lines, a_change_costs_the_same_for_any_number_of_questions) {
  constexpr int count = 200;
  for (int asker = 0; asker < count; ++asker)
    change("ask", std::to_string(asker));
  for (int asker = 0; asker < count; ++asker) {
    ASSERT_EQ(state_of(std::to_string(asker)), "ask");
    runs = 0;
    change("+");
    ASSERT_EQ(state_of(std::to_string(asker)), "askgranted");
    ASSERT_LE(runs, 2);
  }
}

TEST_F(durable_lines, one_change_serves_several_waiters_before_a_new_request) {
  const auto first = wait();
  pass(1);
  change("ask", "asker");
  const auto second = wait();
  request("k", "+++");
  const auto late = wait();
  settle();
  EXPECT_EQ(replies.at(first), "granted");
  EXPECT_EQ(replies.at(second), "granted");
  EXPECT_EQ(state_of("asker"), "askgranted");
  EXPECT_EQ(replies.count(late), 0U);
}

TEST_F(durable_lines, the_next_request_runs_when_the_first_leaves_a_passivated_entity) {
  actions["big"] = [](handler_result& out) {
    out = {make_error(errc::not_ready)};
    out.line = "-";
  };
  actions["+"] = [](handler_result& out) { out.passivates = true; };
  const auto blocking = wait("big");
  const auto next = wait();
  change("+");
  EXPECT_EQ(replies.count(next), 0U);
  pass(options.idle_timeout_ms / 100);
  subject->cancel("k", blocking);
  deliver();
  EXPECT_EQ(replies.at(blocking), "not_ready");
  EXPECT_EQ(replies.at(next), "granted");
}

TEST_F(durable_lines, a_line_holds_up_no_other_waiter) {
  actions["<"] = takes('>', '<');
  actions["plain"] = [](handler_result& out) {
    if (!out.reply.view().contains('>'))
      out = {make_error(errc::not_ready)};
  };
  const auto blocked = wait();
  const auto in_other_line = wait("<");
  const auto plain = wait("plain");
  change(">");
  EXPECT_EQ(replies.count(blocked), 0U);
  EXPECT_EQ(replies.at(in_other_line), "granted");
  EXPECT_EQ(replies.at(plain), "><plain");
}

TEST_F(durable_lines, only_the_first_waiter_runs_at_its_time) {
  wait_delay_ms = 1'000;
  for (int count = 0; count < 50; ++count) {
    wait();
    change("ask", std::to_string(count));
  }
  runs = 0;
  pass(1'000);
  EXPECT_EQ(runs, 2); // A request and a question.
}

TEST_F(durable_lines, an_attempt_behind_others_gets_the_reply_of_its_idempotency_key) {
  wait();
  const auto attempt = wait("-", "once");
  actions["-"] = [](handler_result& out) { out.reply = "passed"; };
  wait("-", "once");
  settle();
  EXPECT_EQ(replies.at(attempt), "passed");
}

TEST_F(durable_lines, an_erasure_ends_the_whole_line) {
  actions["erase"] = [](handler_result& out) {
    out.state = shared_bytes{};
    out.erases = true;
  };
  change("x");
  std::vector<call_id> line(3);
  std::ranges::generate(line, [this] { return wait(); });
  for (const auto* asker : {"a", "b", "c"})
    change("ask", asker);
  change("erase");
  for (const auto each : line)
    EXPECT_EQ(replies.at(each), "key_absent");
  EXPECT_EQ(keys_in(folder::inbox), 0U);
}

TEST_F(durable_lines, questions_keep_their_order_after_a_crash) {
  for (const auto* asker : {"c", "b", "a"}) {
    change("ask", asker);
    pass(1);
  }
  restart();
  change("++");
  pass(1'000);
  EXPECT_EQ(state_of("c") + state_of("b") + state_of("a"), "askgrantedaskgrantedask");
}

} // namespace

} // namespace quorate::durable
