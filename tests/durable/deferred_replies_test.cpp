// Requests and questions that are answered after their own questions.
#include "quorate/quorate.hpp"
#include "quorate/testing/durable_set.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

namespace deferred_replies_test {
namespace {

using namespace std::chrono_literals;
using quorate::code_of;
using quorate::errc;
using quorate::result;
using testing::HasSubstr;

struct cart {
  int started = 0;
  int added = 0;
  QUORATE_SCHEMA("cart", 1, started, added)
};
/// The text says what the handler of the outcome does.
struct reserve {
  std::string then{};
  QUORATE_SCHEMA("reserve", 1, then)
};
struct add {
  using reply = int;
  std::string then{};
  int questions = 1;
  QUORATE_SCHEMA("add", 1, then, questions)
};
struct control {
  std::string action{};
  QUORATE_SCHEMA("control", 1, action)
};

constexpr quorate::entity_set<cart, add, control> carts{"carts"};
constexpr quorate::entity_set<cart, reserve> stocks{"stocks"};

using cart_entity = quorate::durable_entity<cart>;

result<int> on_add(cart_entity& self, const add& x) {
  ++self->started;
  for (int i = 0; i < x.questions; ++i)
    self.ask(stocks["tea"], reserve{x.then}, quorate::unnamed().timeout(1h));
  return self.reply_later();
}

result<void> on_reserved(cart_entity& self, const reserve& asked, const result<void>& outcome) {
  if (asked.then == "return")
    return outcome;
  if (asked.then == "ask")
    self.ask(stocks["milk"], reserve{});
  else if (asked.then != "forget")
    self.reply<add>(outcome ? result<int>{++self->added} : outcome.error());
  return {};
}

quorate::durable_behavior<cart> cart_behavior() {
  return quorate::durable_behavior<cart>{}
    .on<add>(on_add)
    .on_reply<reserve>(on_reserved)
    .on_late_reply<reserve>([](auto&, const reserve&, const result<void>&) {})
    .on<control>([](auto& self, const control& x) {
      x.action == "erase" ? self.erase() : self.cancel_questions();
    })
    .expose<add>();
}

class deferred_reply : public testing::Test {
protected:
  quorate::testing::durable_set<cart> subject{carts, cart_behavior()};
};

TEST_F(deferred_reply, reaches_every_attempt_of_a_request_that_runs_once) {
  const auto first = subject.start_request("c", add{}, {"key"});
  const auto second = subject.start_request("c", add{}, {"key"});
  EXPECT_TRUE(first.is_waiting());
  EXPECT_EQ(code_of(subject.request("c", add{"other"}, "key")), errc::invalid_argument);
  subject.reply<reserve>("c", {});
  EXPECT_EQ(first.get().value(), 1);
  EXPECT_EQ(second.get().value(), 1);
  EXPECT_EQ(subject.request("c", add{}, "key").value(), 1);
  EXPECT_EQ(subject.state("c")->started, 1);
  EXPECT_TRUE(subject.problems().empty());
}

TEST_F(deferred_reply, outlasts_its_caller_and_names_the_key_that_resumes_the_wait) {
  const auto left = subject.start_request("c", add{});
  subject.advance(10s);
  ASSERT_EQ(code_of(left.get()), errc::outcome_unknown);
  const auto text = left.get().error().message;
  const auto key = text.substr(text.find("key '") + 5, 32);
  subject.advance(30min);
  subject.reply<reserve>("c", {});
  EXPECT_EQ(subject.request("c", add{}, key).value(), 1);
}

TEST_F(deferred_reply, belongs_to_its_caller) {
  subject.set_caller("ada");
  const auto own = subject.start_request("c", add{}, {"key"});
  subject.set_caller("bob");
  EXPECT_EQ(code_of(subject.request("c", add{}, "key")), errc::invalid_argument);
  subject.reply<reserve>("c", {});
  EXPECT_EQ(code_of(subject.request("c", add{}, "key")), errc::invalid_argument);
  EXPECT_EQ(own.get().value(), 1);
}

TEST_F(deferred_reply, passes_to_the_questions_of_a_reply_handler) {
  const auto pending = subject.start_request("c", add{"ask"});
  subject.reply<reserve>("c", {});
  EXPECT_TRUE(pending.is_waiting());
  subject.reply<reserve>("c", {});
  EXPECT_EQ(pending.get().value(), 1);
}

TEST_F(deferred_reply, is_the_refusal_that_a_reply_handler_sends_or_returns) {
  for (const auto* then : {"", "return"}) {
    const auto pending = subject.start_request("c", add{then, 2});
    subject.reply<reserve>("c", quorate::refuse("sold out"));
    subject.reply<reserve>("c", quorate::refuse("too late"));
    EXPECT_EQ(to_string(pending.get().error()), "refused: sold out");
  }
  EXPECT_TRUE(subject.items(quorate::durable_item_kind::dead_letter).empty());
}

TEST_F(deferred_reply, never_claims_that_the_request_has_had_no_effect) {
  const auto timed_out = subject.start_request("a", add{}, {"key", 2h});
  const auto forgotten = subject.start_request("b", add{"forget"}, {"key", 2h});
  subject.advance(1h);
  EXPECT_THAT(to_string(timed_out.get().error()),
              testing::AllOf(HasSubstr("response_lost"), HasSubstr("deadline_exceeded")));
  EXPECT_EQ(code_of(forgotten.get()), errc::response_lost);
  ASSERT_EQ(subject.problems().size(), 1U);
  EXPECT_THAT(subject.problems().front().message, HasSubstr("self.reply"));
}

TEST_F(deferred_reply, ends_for_any_number_of_requests_when_their_questions_close) {
  for (const auto* action : {"erase", "cancel"}) {
    std::vector<quorate::testing::pending_reply<int>> pending;
    pending.reserve(100);
    for (int i = 0; i < 100; ++i)
      pending.push_back(subject.start_request(action, add{}, {std::to_string(i)}));
    ASSERT_TRUE(subject.request(action, control{action}));
    for (int i = 0; i < 100; ++i) {
      EXPECT_EQ(code_of(pending[i].get()), errc::response_lost);
      EXPECT_EQ(code_of(subject.request(action, add{}, std::to_string(i))), errc::response_lost);
    }
  }
  EXPECT_FALSE(subject.state("erase"));
  EXPECT_EQ(subject.state("cancel")->started, 100);
}

TEST_F(deferred_reply, answers_another_entitys_question_too) {
  const auto answered = subject.start_question("c", add{}, "asker");
  const auto lost = subject.start_question("c", add{}, "asker");
  EXPECT_TRUE(answered.is_waiting());
  subject.reply<reserve>("c", {});
  EXPECT_EQ(answered.get().value(), 1);
  ASSERT_TRUE(subject.request("c", control{"erase"}));
  EXPECT_EQ(code_of(lost.get()), errc::response_lost);
}

TEST_F(deferred_reply, needs_a_question) {
  EXPECT_EQ(code_of(subject.request("c", add{"", 0})), errc::invalid_argument);
  EXPECT_FALSE(subject.state("c"));
}

class deferred_request : public testing::Test {
protected:
  quorate::durable_entities join_stocks() const {
    return quorate::durable_entities::join(
             store, stocks, quorate::durable_behavior<cart>{}.on<reserve>([](auto&, auto&) {}))
      .value();
  }
  bool is_asked() const {
    return quorate::wait_until([this] {
      return !list_durable_items(store, "carts", quorate::durable_item_kind::question)
                ->items.empty();
    });
  }

  quorate::local_cluster cluster = quorate::start_single_node();
  quorate::client store = cluster.client();
  std::optional<quorate::durable_entities>
    host = quorate::durable_entities::join(store, carts, cart_behavior()).value();
  quorate::durable_entities caller = quorate::durable_entities::connect(store, "carts").value();
};

TEST_F(deferred_request, is_one_call_in_cpp_and_in_json) {
  const auto stock = join_stocks();
  EXPECT_EQ(caller.request("c", add{"ask"}).value(), 1);
  EXPECT_EQ(caller.request_json("c", "add", "{}").value().json, "2");
}

TEST_F(deferred_request, survives_a_new_owner_without_a_key) {
  auto pending = std::async(std::launch::async, [this] { return caller.request("c", add{}); });
  ASSERT_TRUE(is_asked());
  host.reset();
  host = quorate::durable_entities::join(store, carts, cart_behavior()).value();
  const auto stock = join_stocks();
  EXPECT_EQ(pending.get().value(), 1);
}

TEST_F(deferred_request, gets_its_reply_shortly_after_a_drain_has_ended_its_wait) {
  const quorate::request_options drained{.timeout = 1h,
                                         .on_wait = [](const auto& stop) { stop(); }};
  EXPECT_EQ(code_of(caller.request("c", add{}, drained)), errc::outcome_unknown);
  const auto stock = join_stocks();
  EXPECT_TRUE(caller.request("d", add{}, drained));
}

TEST_F(deferred_request, times_out_with_an_unknown_outcome_and_ends_with_a_removal) {
  EXPECT_EQ(code_of(caller.request("c", add{}, {"key", 1s})), errc::outcome_unknown);
  ASSERT_TRUE(is_asked());
  auto pending = std::async(std::launch::async,
                            [this] { return caller.request("c", add{}, {"key"}); });
  ASSERT_TRUE(remove_durable_entity(store, "carts", "c"));
  EXPECT_EQ(code_of(pending.get()), errc::response_lost);
  EXPECT_TRUE(list_durable_items(store, "carts", quorate::durable_item_kind::state)->items.empty());
}

} // namespace
} // namespace deferred_replies_test
