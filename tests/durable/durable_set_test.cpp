// How `testing::durable_set` stands in for callers, other sets and workers.
// tests/simulation/differential_test.cpp compares it with a cluster.
#include "quorate/testing/durable_set.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <unordered_set>

namespace durable_set_test {
namespace {

using namespace std::chrono_literals;
using quorate::errc;

struct last_reply {
  std::string text;
  QUORATE_SCHEMA("last_reply", 1, text)
};
int document_count = 0;
struct document {
  std::string text;
  int instance = ++document_count; ///< Not stored, so it identifies the decoded object.
  QUORATE_SCHEMA("document", 1, text)
  QUORATE_NOT_STORED(instance)
};
struct quote {
  using reply = std::string;
  int number = 0;
  QUORATE_SCHEMA("quote", 1, number)
};
struct inquire {
  int entities = 0;
  int jobs = 0;
  std::unordered_set<int> tags{};
  QUORATE_SCHEMA("inquire", 1, entities, jobs, tags)
};
struct conflicting_inquire {
  std::string entities{};
  QUORATE_SCHEMA("inquire", 1, entities)
};

constexpr quorate::entity_set<last_reply, inquire> buyers{"buyers"};
constexpr quorate::entity_set<last_reply, inquire, quote> sellers{"sellers"};
constexpr quorate::job_queue<quote> quotes{"quotes"};

quorate::durable_behavior<last_reply> buyer_behavior() {
  return quorate::durable_behavior<last_reply>{}
    .on<inquire>([](auto& self, const inquire& wanted) {
      for (int number = 0; number < wanted.entities; ++number)
        self.ask(sellers[std::to_string(number)], quote{number});
      for (int number = 0; number < wanted.jobs; ++number)
        self.ask(quotes, quote{number});
    })
    .on_reply<quote>([](auto& self, const quorate::result<std::string>& price) {
      self->text = self.sender_set() + ' ' + self.sender() + ' '
                   + (price ? *price : std::string{to_string(price.error().code)});
    });
}

class durable_set : public ::testing::Test {
protected:
  std::string reply(const quorate::result<std::string>& price, const std::string& sender = {}) {
    return subject.reply<quote>("a", price, sender) ? subject.state("a")->text : "undelivered";
  }

  quorate::testing::durable_set<last_reply> subject{buyers, buyer_behavior()};
};

TEST_F(durable_set, answers_each_question_once_and_the_oldest_first) {
  ASSERT_TRUE(subject.request("b", inquire{1, 1}));
  EXPECT_EQ(reply("x"), "undelivered");
  EXPECT_THAT(subject.problems().at(0).message, ::testing::HasSubstr("no unanswered question"));
  ASSERT_TRUE(subject.request("a", inquire{5}));
  EXPECT_EQ(reply("x", "2"), "sellers 2 x");
  EXPECT_EQ(reply("x", "2"), "undelivered");
  for (const std::string seller : {"0", "1", "3", "4"})
    EXPECT_EQ(reply("x"), "sellers " + seller + " x");
  EXPECT_EQ(reply("x"), "undelivered");
}

TEST_F(durable_set, lists_jobs_in_order_and_replies_like_their_queue) {
  ASSERT_TRUE(subject.request("a", inquire{0, 5}));
  const auto jobs = subject.sent<quote>();
  for (int number = 0; number < 5; ++number)
    EXPECT_EQ(jobs.at(number).message.number, number);
  EXPECT_EQ(reply("x", "an invented name"), "quotes " + jobs[0].key + " x");
  EXPECT_EQ(reply("x", jobs[0].key), "undelivered");
  EXPECT_EQ(reply(quorate::make_error(errc::unreachable)),
            "quotes " + jobs[1].key + " job_rejected");
  EXPECT_EQ(reply(quorate::make_error(errc::key_absent)), "quotes " + jobs[2].key + " key_absent");
}

TEST_F(durable_set, answers_an_open_question_first_and_a_closed_question_late) {
  const auto recorder = [](const std::string& label) {
    return [label](auto& self, const quote& asked, const quorate::result<std::string>& price) {
      self->text = label + std::to_string(asked.number) + ' '
                   + (price ? *price : std::string{to_string(price.error().code)});
    };
  };
  subject = {buyers, quorate::durable_behavior<last_reply>{}
                       .on<inquire>([](auto& self, const inquire& wanted) {
                         self.ask(quotes, quote{wanted.jobs},
                                  quorate::named("quote").timeout(1min));
                       })
                       .on_reply<quote>(recorder(""))
                       .on_late_reply<quote>(recorder("late "))};
  ASSERT_TRUE(subject.request("a", inquire{0, 1}));
  subject.advance(1min);
  EXPECT_EQ(reply(quorate::postpone("busy")), "1 deadline_exceeded");
  ASSERT_TRUE(subject.request("a", inquire{0, 2}));
  ASSERT_TRUE(subject.request("a", inquire{0, 3})); // Cancels the second question.
  EXPECT_EQ(reply("x"), "3 x");
  EXPECT_EQ(reply("x"), "late 1 x");
  EXPECT_EQ(reply(quorate::make_error(errc::key_absent)), "late 2 key_absent");
  EXPECT_TRUE(subject.items(quorate::durable_item_kind::question).empty());
}

TEST_F(durable_set, decodes_a_large_state_once_for_all_reads_between_two_changes) {
  const auto read = [](const auto& self, const quote&) {
    return std::to_string(self.exists() ? self->instance : 0) + self->text.substr(0, 1);
  };
  const auto write = [](auto& self, const inquire& x) -> quorate::result<void> {
    self->text.assign(1'000, static_cast<char>(x.entities));
    if (x.entities == 0)
      self.erase();
    return x.entities != '!' ? quorate::result<void>{} : quorate::refuse("refused");
  };
  quorate::testing::durable_set documents{
    quorate::entity_set<document>{"documents"},
    quorate::durable_behavior<document>{}.on_read<quote>(read).on<inquire>(write)};
  for (const char letter : {'a', 'b', '!'}) {
    EXPECT_EQ(static_cast<bool>(documents.request("a", inquire{letter})), letter != '!');
    const auto first = documents.request("a", quote{}).value();
    EXPECT_EQ(first.back(), letter != '!' ? letter : 'b');
    EXPECT_EQ(documents.request("a", quote{}).value(), first);
  }
  ASSERT_TRUE(documents.request("a", inquire{}));
  EXPECT_EQ(documents.request("a", quote{}).value(), "0");
}

TEST_F(durable_set, fails_a_call_whose_job_has_a_value_and_a_taken_name) {
  subject = {buyers, quorate::durable_behavior<last_reply>{}.on<inquire>(
                       [](auto& self, const inquire& wanted) {
                         self->text += '+';
                         self.enqueue("index", "a", wanted.jobs != 0 ? "value" : "");
                       })};
  ASSERT_TRUE(subject.request("a", inquire{0, 1}));
  EXPECT_EQ(subject.request("a", inquire{0, 1}).error().code, errc::precondition_failed);
  EXPECT_TRUE(subject.request("a", inquire{}));
  EXPECT_EQ(subject.state("a")->text, "++");
  EXPECT_EQ(subject.jobs().size(), 1U);
}

TEST_F(durable_set, compares_a_repeated_request_by_value) {
  ASSERT_TRUE(subject.request("a", inquire{0, 1, {1, 2, 3}}, "id"));
  EXPECT_TRUE(subject.request("a", inquire{0, 1, {3, 2, 1}}, "id"));
  EXPECT_EQ(subject.jobs().size(), 1U);
}

TEST_F(durable_set, expires_all_idempotency_keys_after_a_day) {
  for (const auto* id : {"1", "2", "3"}) {
    ASSERT_TRUE(subject.request("a", inquire{}, id));
    subject.advance(2min);
  }
  subject.advance(23h + 50min);
  EXPECT_FALSE(subject.request("a", inquire{1}, "1"));
  subject.advance(1h);
  EXPECT_TRUE(subject.request("a", inquire{1}, "3"));
}

TEST_F(durable_set, refuses_what_a_host_refuses) {
  EXPECT_EQ(subject.request(sellers["a"], inquire{}).error().code, errc::invalid_argument);
  EXPECT_EQ(subject.deliver("", inquire{}, "b").error().code, errc::invalid_argument);
  EXPECT_EQ(subject.request("a", conflicting_inquire{}).error().code, errc::malformed);
  // A conflicting message waits in its inbox.
  EXPECT_EQ(subject.deliver("a", conflicting_inquire{}, "b").error().code, errc::deadline_exceeded);
  EXPECT_EQ(subject.problems().back().code, errc::malformed);
}

TEST_F(durable_set, reports_options_that_a_host_refuses) {
  quorate::durable_options options;
  options.idempotency_retention = 10ms;
  subject = {buyers, buyer_behavior(), options};
  EXPECT_THAT(subject.problems().at(0).message, ::testing::HasSubstr("idempotency_retention"));
}

} // namespace
} // namespace durable_set_test
