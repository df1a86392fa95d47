// Questions, refusals, periodic reminders and expiry, in `testing::durable_set`.
#include "quorate/testing/durable_set.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <set>
#include <stdexcept>

namespace handler_actions_test {
namespace {

using namespace std::chrono_literals;
using quorate::durable_item_kind;
using quorate::errc;
using quorate::result;
using testing::HasSubstr;

struct journal {
  std::string text;
  QUORATE_SCHEMA("journal", 1, text)
};
/// Appends its text, unless the text asks for a failure.
struct append {
  using reply = std::string;
  std::string text{};
  QUORATE_SCHEMA("append", 1, text)
};
struct run_script {
  QUORATE_SCHEMA("run_script", 1)
};
struct unlisted {
  QUORATE_SCHEMA("unlisted", 1)
};

constexpr quorate::entity_set<journal, append, run_script> journals{"journals"};
constexpr quorate::job_queue<append> appenders{"appenders"};
using entity = quorate::durable_entity<journal>;

class handler_actions : public testing::Test {
protected:
  quorate::durable_behavior<journal> behavior() {
    return quorate::durable_behavior<journal>{}
      .on<append>([this](entity& self, const append& x) -> result<std::string> {
        self->text += x.text + self.sender();
        if (x.text == "throw" && is_broken)
          throw std::runtime_error{"broken"};
        if (x.text == "refuse")
          return quorate::refuse("no");
        return self->text;
      })
      .on<run_script>([this](entity& self, const run_script&) { script(self); })
      .on_reply<append>([](entity& self, const result<std::string>& reply) {
        self->text += '[' + self.sender_set() + '/' + self.sender() + ' '
                      + (reply ? *reply : std::string{to_string(reply.error().code)}) + ']';
      });
  }
  static quorate::durable_options options() {
    quorate::durable_options out;
    out.attempts_max = 3;
    return out;
  }

  result<void> run(std::function<void(entity&)> actions) {
    script = std::move(actions);
    return subject.request("a", run_script{});
  }
  std::string text_of(const std::string& key) const {
    return subject.state(key).value_or(journal{"absent"}).text;
  }

  bool is_broken = true;
  std::function<void(entity&)> script;
  quorate::testing::durable_set<journal> subject{journals, behavior(), options()};
};

TEST_F(handler_actions, returns_replies_and_refusals_in_the_order_of_the_questions) {
  ASSERT_TRUE(run([](entity& self) {
    for (const auto* text : {"1", "refuse", "2"})
      self.ask(journals["b"], append{text});
    self.send(journals["b"], append{"refuse"});
    self.send(journals["b"], append{"3"});
  }));
  EXPECT_EQ(text_of("b"), "1a2a3a");
  EXPECT_EQ(text_of("a"), "[journals/b 1a][journals/b refused][journals/b 1a2a]");
  EXPECT_EQ(subject.items(durable_item_kind::dead_letter).size(), 1U) << "It has no asker.";
  EXPECT_EQ(subject.problems().size(), 1U);
}

TEST_F(handler_actions, returns_a_final_failure_once_and_keeps_a_one_way_letter) {
  ASSERT_TRUE(run([](entity& self) { self.ask(journals["b"], append{"throw"}); }));
  EXPECT_EQ(subject.items(durable_item_kind::message).at(0).note, "question from journals/a");
  subject.advance(2'999ms);
  EXPECT_EQ(text_of("a"), "absent");
  subject.advance(1h);
  EXPECT_EQ(text_of("a"), "[journals/b handler_failed]");
  const auto letter = subject.items(durable_item_kind::dead_letter).at(0);
  EXPECT_EQ(letter.note, "message from journals/a");
  EXPECT_EQ(letter.json, R"({"text":"throw"})");
  EXPECT_THAT(letter.cause, HasSubstr("broken"));
}

TEST_F(handler_actions, keeps_a_sender_whose_key_looks_like_an_annotation) {
  const std::string key{"\0@/%", 4};
  script = [](entity& self) { self.send(journals["b"], append{"throw"}); };
  ASSERT_TRUE(subject.request(key, run_script{}));
  is_broken = false;
  subject.advance(1s);
  EXPECT_EQ(text_of("b"), "throw" + key);
}

TEST_F(handler_actions, stores_the_refusal_of_a_request_under_its_idempotency_key) {
  EXPECT_EQ(subject.request("a", append{"refuse"}, "id").error().code, errc::refused);
  EXPECT_EQ(subject.request("a", append{"refuse"}, "id").error().message, "no");
  EXPECT_EQ(subject.request("a", append{"other"}, "id").error().code, errc::invalid_argument);
  EXPECT_EQ(text_of("a"), "absent");
}

TEST_F(handler_actions, fails_a_question_without_a_reply_handler) {
  const auto asked = run([](entity& self) { self.ask(journals["b"], run_script{}); });
  EXPECT_THAT(asked.error().message, HasSubstr("no on_reply"));
  EXPECT_TRUE(subject.sent<run_script>().empty());
}

TEST_F(handler_actions, gives_each_typed_job_its_own_name) {
  std::set<std::string> names;
  for (int call = 0; call < 2; ++call)
    ASSERT_TRUE(run([&](entity& self) {
      for (int job = 0; job < 64; ++job)
        names.insert({self.enqueue(appenders, append{"x"}), self.ask(appenders, append{"x"})});
    }));
  ASSERT_EQ(subject.jobs().size(), 256U);
  for (const auto& job : subject.jobs()) {
    EXPECT_EQ(names.erase(job.key), 1U);
    EXPECT_EQ(job.message, R"({"text":"x"})");
  }
}

TEST_F(handler_actions, repeats_a_periodic_reminder_until_it_is_cancelled) {
  ASSERT_TRUE(run([](entity& self) {
    self.set_periodic_reminder("tick", 1min, append{"t"});
    self.set_periodic_reminder("refused", 1min, append{"refuse"});
  }));
  subject.advance(3min - 1ms);
  EXPECT_EQ(text_of("a"), "tt");
  EXPECT_EQ(subject.items(durable_item_kind::reminder).size(), 2U);
  EXPECT_EQ(subject.items(durable_item_kind::reminder).at(0).note, "every 60000 ms");
  ASSERT_TRUE(run([](entity& self) { self.cancel_reminder("tick"); }));
  subject.advance(1h);
  EXPECT_EQ(text_of("a"), "tt");
  EXPECT_EQ(run([](entity& self) { self.set_periodic_reminder("x", 0s, append{}); }).error().code,
            errc::invalid_argument);
}

TEST_F(handler_actions, lets_the_handler_of_a_periodic_reminder_end_it) {
  for (const bool erases : {false, true}) {
    ASSERT_TRUE(run([](entity& self) { self.set_periodic_reminder("tick", 1s, run_script{}); }));
    script = [erases](entity& self) { erases ? self.erase() : self.cancel_reminder("tick"); };
    subject.advance(1s);
    EXPECT_TRUE(subject.items(durable_item_kind::reminder).empty());
  }
}

TEST_F(handler_actions, continues_a_periodic_reminder_after_a_failed_attempt) {
  ASSERT_TRUE(run([](entity& self) { self.set_periodic_reminder("tick", 1min, append{"throw"}); }));
  subject.advance(1min);
  is_broken = false;
  subject.advance(1min + 1s);
  EXPECT_EQ(text_of("a"), "throwthrow");
}

TEST_F(handler_actions, erases_an_entity_at_its_latest_expiry) {
  const auto touch = [](entity& self) {
    self->text = "x";
    self.set_reminder("later", 24h, append{"late"});
    self.erase_after(1h);
  };
  ASSERT_TRUE(run(touch));
  subject.advance(59min);
  ASSERT_TRUE(run(touch));
  subject.advance(59min);
  EXPECT_EQ(text_of("a"), "x");
  subject.advance(48h);
  EXPECT_EQ(text_of("a"), "absent");
  ASSERT_TRUE(run(touch));
  ASSERT_TRUE(run([](entity& self) { self.cancel_erase(); }));
  subject.advance(48h);
  EXPECT_EQ(text_of("a"), "xlate");
}

TEST_F(handler_actions, refuses_a_set_whose_listed_message_has_no_handler) {
  constexpr quorate::entity_set<journal, append, unlisted> incomplete{"journals"};
  const auto start = [&] { return quorate::testing::durable_set{incomplete, behavior()}; };
  EXPECT_DEATH(start(), "lists 'unlisted'");
}

TEST_F(handler_actions, take_any_duration_and_any_time_point) {
  ASSERT_TRUE(run([](entity& self) {
    self.set_reminder("rounded", 1'500us, append{"r"});
    self.set_reminder("past", self.now() - 1h, append{"p"});
    self.set_reminder("time", self.now() + 1h, append{"t"});
    self.set_reminder("never", quorate::timestamp::max(), append{"!"});
    self.erase_after(std::chrono::duration<double>{7'200.5});
  }));
  subject.advance(1ms);
  EXPECT_EQ(text_of("a"), "p");
  subject.advance(1h - 2ms);
  EXPECT_EQ(text_of("a"), "pr");
  subject.advance(1h + 500ms);
  EXPECT_EQ(text_of("a"), "prt");
  subject.advance(1ms);
  EXPECT_EQ(text_of("a"), "absent");
}

TEST_F(handler_actions, repeat_a_cron_reminder_until_it_is_cancelled) {
  ASSERT_TRUE(run(
    [](entity& self) { self.set_cron_reminder("daily", "0 9 * * * Europe/Berlin", append{"d"}); }));
  subject.advance(8h - 1ms);
  EXPECT_EQ(text_of("a"), "absent");
  subject.advance(48h + 1ms);
  EXPECT_EQ(text_of("a"), "ddd");
  ASSERT_TRUE(run([](entity& self) { self.cancel_reminder("daily"); }));
  subject.advance(48h);
  EXPECT_EQ(text_of("a"), "ddd");
  EXPECT_EQ(
    run([](entity& self) { self.set_cron_reminder("bad", "61 * * * *", append{}); }).error().code,
    errc::invalid_argument);
}

TEST_F(handler_actions, log_a_bounded_number_of_bounded_lines) {
  ASSERT_TRUE(run([](entity& self) {
    for (int line = 0; line < 200; ++line)
      self.log(std::string(5'000, 'x'));
  }));
  ASSERT_EQ(subject.log().size(), 101U);
  EXPECT_LE(subject.log().front().size(), 4'096U);
  EXPECT_THAT(subject.log().back(), HasSubstr("omitted"));
}

TEST_F(handler_actions, draw_the_same_random_numbers_in_each_test_run) {
  std::vector<std::uint64_t> drawn;
  script = [&](entity& self) { drawn.push_back(self.random(6)); };
  quorate::testing::durable_set twin{journals, behavior(), options()};
  for (auto* set : {&subject, &twin})
    for (int call = 0; call < 100; ++call)
      ASSERT_TRUE(set->request("a", run_script{}));
  EXPECT_TRUE(std::equal(drawn.begin(), drawn.begin() + 100, drawn.begin() + 100));
  EXPECT_THAT(std::set(drawn.begin(), drawn.end()), testing::ElementsAre(0, 1, 2, 3, 4, 5));
  EXPECT_EQ(run([](entity& self) { self.random(0); }).error().code, errc::invalid_argument);
}

TEST_F(handler_actions, cursors_ascend_after_a_reset_within_a_millisecond) {
  std::uint64_t highest = 0;
  for (int round = 0; round < 3; ++round)
    ASSERT_TRUE(run([&](entity& self) {
      EXPECT_GT(self.next_cursor(0), highest);
      highest = self.next_cursor(self.next_cursor(highest));
      EXPECT_EQ(self.next_cursor(UINT64_MAX - 1), UINT64_MAX);
      self.erase();
    }));
  EXPECT_LT(highest, std::uint64_t{1} << 53);
}

} // namespace
} // namespace handler_actions_test
