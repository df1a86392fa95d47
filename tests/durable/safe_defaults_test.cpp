// With default options, a failure delays work, but never reorders or deletes it.
#include "quorate/testing/durable_set.hpp"
#include "runtime/base/random.hpp"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <stdexcept>

namespace safe_defaults_test {
namespace {

using namespace std::chrono_literals;
using item_kind = quorate::durable_item_kind;

struct journal {
  std::string text{};
  int ticks = 0;
  QUORATE_SCHEMA("journal", 1, text, ticks)
};
struct act {
  QUORATE_SCHEMA("act", 1)
};
struct look {
  using reply = std::string;
  QUORATE_SCHEMA("look", 1)
};
struct note {
  std::string text{};
  QUORATE_SCHEMA("note", 1, text)
};
struct tick {
  QUORATE_SCHEMA("tick", 1)
};
struct quote {
  QUORATE_SCHEMA("quote", 1)
};

constexpr quorate::entity_set<journal, act, look, note, tick> journals{"journals"};
constexpr quorate::entity_set<journal, quote> sellers{"sellers"};

using entity = quorate::durable_entity<journal>;

class safe_defaults : public testing::Test {
protected:
  quorate::durable_behavior<journal> behavior() {
    return quorate::durable_behavior<journal>{}
      .on<act>([this](entity& self, const act&) { action(self); })
      .on_read<look>([](const entity& self, const look&) { return self->text; })
      .on<note>([this](entity& self, const note& x) -> quorate::result<void> {
        if (bugs.count(x.text) != 0)
          throw std::runtime_error{"bug"};
        if (x.text == "refused")
          return quorate::refuse("closed");
        self->text += x.text;
        return {};
      })
      .on<tick>([this](entity& self, const tick&) -> quorate::result<void> {
        if (bugs.count("tick") != 0)
          throw std::runtime_error{"bug"};
        if (refuses_ticks)
          return quorate::refuse("not_now");
        ++self->ticks;
        return {};
      })
      .on_reply<quote>([](entity& self, const quorate::result<void>&) { self->text += "reply"; });
  }
  void run(const std::string& key, std::function<void(entity&)> next) {
    action = std::move(next);
    ASSERT_TRUE(subject.request(key, act{}));
  }
  std::size_t letter_count() const {
    return subject.items(item_kind::dead_letter).size();
  }

  std::function<void(entity&)> action;
  std::set<std::string> bugs;
  bool refuses_ticks = false;
  quorate::testing::durable_set<journal> subject{journals, behavior()};
};

TEST_F(safe_defaults, store_an_entity_whose_handler_assigns_the_default_value) {
  run("assigned", [](entity& self) { self->ticks = 0; });
  run("untouched", [](entity& self) { EXPECT_FALSE(self.exists()); });
  EXPECT_EQ(subject.request("read", look{}, "key").value(), "");
  EXPECT_TRUE(subject.state("assigned"));
  EXPECT_EQ(subject.items(item_kind::state).size(), 1U);
}

TEST_F(safe_defaults, keep_a_refused_message_through_an_erasure_and_an_expiry) {
  run("a", [](entity& self) {
    self.send(journals["b"], note{"refused"});
    self.send(journals["b"], note{"next"});
  });
  subject.advance(1s);
  EXPECT_EQ(subject.state("b")->text, "next");
  ASSERT_EQ(letter_count(), 1U);
  run("b", [](entity& self) { self.erase(); });
  run("b", [](entity& self) {
    self.set_reminder("once", 1s, note{"refused"});
    self.erase_after(1min);
  });
  subject.advance(1h);
  EXPECT_FALSE(subject.state("b"));
  EXPECT_EQ(letter_count(), 2U);
}

TEST_F(safe_defaults, resume_a_periodic_reminder_after_a_day_of_failures_or_refusals) {
  run("a", [](entity& self) { self.set_periodic_reminder("tick", 1h, tick{}); });
  bugs = {"tick"};
  subject.advance(24h);
  bugs.clear();
  subject.advance(30min);
  EXPECT_EQ(subject.state("a").value_or(journal{}).ticks, 1);
  refuses_ticks = true;
  subject.advance(24h);
  refuses_ticks = false;
  subject.advance(2h);
  EXPECT_EQ(subject.state("a").value_or(journal{}).ticks, 3);
  EXPECT_EQ(letter_count(), 0U);
}

TEST_F(safe_defaults, let_an_expiry_wait_for_a_failing_reminder) {
  run("a", [](entity& self) {
    self->text = "alive";
    self.set_reminder("refund", 1min, note{"refund"});
    self.erase_after(2min);
  });
  bugs = {"refund"};
  subject.advance(5h);
  EXPECT_EQ(subject.items(item_kind::reminder).size(), 2U);
  EXPECT_EQ(subject.request("a", look{}).error().code, quorate::errc::overloaded);
  bugs.clear();
  subject.advance(11min);
  EXPECT_TRUE(subject.items(item_kind::reminder).empty());
  EXPECT_FALSE(subject.state("a"));
}

TEST_F(safe_defaults, never_bring_an_erased_entity_back_for_a_reply) {
  run("a", [](entity& self) { self.ask(sellers["s"], quote{}); });
  run("a", [](entity& self) { self.erase(); });
  ASSERT_TRUE(subject.reply<quote>("a", {}));
  EXPECT_FALSE(subject.state("a"));
  EXPECT_EQ(letter_count(), 1U);
}

TEST_F(safe_defaults, deliver_every_message_in_order_while_bugs_come_and_go_for_hours) {
  quorate::base::random rng{7};
  std::map<std::string, std::string> expected;
  for (int number = 0; number < 200; ++number) {
    const auto receiver = std::to_string(rng.below(4));
    const auto text = std::to_string(number) + ' ';
    if (rng.chance(20))
      bugs.insert(text);
    run("sender", [&](entity& self) { self.send(journals[receiver], note{text}); });
    expected[receiver] += text;
    subject.advance(std::chrono::minutes{rng.below(60)});
    if (rng.chance(10))
      bugs.clear();
  }
  bugs.clear();
  subject.advance(1h);
  for (const auto& [receiver, text] : expected)
    EXPECT_EQ(subject.state(receiver)->text, text);
  EXPECT_EQ(letter_count(), 0U);
}

} // namespace
} // namespace safe_defaults_test
