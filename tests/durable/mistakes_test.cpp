// The mistakes of a service are reported, and the calls that only look like mistakes work.
#include "quorate/quorate.hpp"
#include "quorate/testing/durable_set.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <optional>
#include <vector>

namespace mistakes_test {
namespace {

using namespace std::chrono_literals;
using quorate::errc;
using quorate::result;
using testing::HasSubstr;

struct tally {
  int count = 0;
  QUORATE_SCHEMA("tally", 1, count)
};
struct act {
  QUORATE_SCHEMA("act", 1)
};
struct tick {
  QUORATE_SCHEMA("tick", 1)
};
struct copied_tick {
  QUORATE_SCHEMA("tick", 1)
};
struct credit {
  QUORATE_SCHEMA("credit", 1)
};
enum class size { small, large };
enum class size_with_insertion { small, medium, large };
enum class size_with_addition { small, large, huge };

constexpr quorate::job_queue<tick> ticks{"ticks"};
using entity = quorate::durable_entity<tally>;

class service_mistakes : public testing::Test {
protected:
  result<void> run(std::function<result<void>(entity&)> actions, const std::string& key = {}) {
    script = std::move(actions);
    return subject.request("k", act{}, key);
  }
  int count() const {
    return subject.state("k").value_or(tally{}).count;
  }

  std::function<result<void>(entity&)> script;
  quorate::testing::durable_set<tally> subject{
    "tallies",
    quorate::durable_behavior<tally>{}
      .on<act>([this](entity& self, const act&) { return script(self); })
      .on<tick>([](entity& self, const tick&) { ++self->count; })
      .on<credit>([](entity&, const credit&) -> result<void> { return quorate::refuse("closed"); })
      .on_reply<tick>([](entity&, const result<void>&) {})};
};

TEST_F(service_mistakes, are_reported_and_not_stored_under_the_idempotency_key) {
  bool is_fixed = false;
  const auto actions = [&](entity& self) -> result<void> {
    self.set_cron_reminder("r", is_fixed ? "@daily" : "never", tick{});
    return {};
  };
  EXPECT_EQ(run(actions, "key").error().code, errc::invalid_argument);
  EXPECT_EQ(subject.problems().size(), 1U);
  is_fixed = true;
  EXPECT_TRUE(run(actions, "key"));
}

struct wide {
  std::array<double, 128> values{};
  QUORATE_SCHEMA("wide", 1, values)
};
struct batch {
  std::vector<std::optional<wide>> items;
  QUORATE_SCHEMA("batch", 1, items)
};

TEST(decoded_size, is_limited_for_a_request_but_not_for_a_stored_message) {
  constexpr std::size_t too_many = 70'000;
  quorate::testing::durable_set<tally> subject{
    "tallies", quorate::durable_behavior<tally>{}
                 .on<batch>([](entity& self, const batch& x) {
                   self->count = static_cast<int>(x.items.size());
                 })
                 .on<act>([](entity& self, const act&) {
                   self.send(self.key(), batch{std::vector<std::optional<wide>>(too_many)});
                 })};
  EXPECT_TRUE(subject.request("k", batch{std::vector<std::optional<wide>>(60'000)}));
  EXPECT_THAT(
    subject.request("k", batch{std::vector<std::optional<wide>>(too_many)}).error().message,
    HasSubstr("limited to 64 MiB"));
  EXPECT_TRUE(subject.request("k", act{}));
  EXPECT_EQ(subject.state("k")->count, too_many);
}

TEST_F(service_mistakes, do_not_include_the_errors_that_a_handler_returns) {
  EXPECT_FALSE(run([](entity&) { return make_error(errc::invalid_argument); }));
  EXPECT_TRUE(subject.problems().empty());
}

TEST_F(service_mistakes, include_a_refusal_that_nobody_receives) {
  ASSERT_TRUE(run([](entity& self) -> result<void> {
    self.send("bob", credit{});
    return {};
  }));
  ASSERT_EQ(subject.problems().size(), 1U);
  EXPECT_THAT(subject.problems()[0].message, HasSubstr("was dead-lettered: closed"));
  EXPECT_EQ(subject.deliver("bob", credit{}, "ada").error().code, errc::refused);
  EXPECT_EQ(subject.problems().size(), 1U);
}

TEST_F(service_mistakes, include_a_question_that_a_wait_discards) {
  for (int repetition = 0; repetition < 2; ++repetition)
    EXPECT_FALSE(run([](entity& self) {
      self.ask(ticks, tick{});
      return self.wait();
    }));
  ASSERT_EQ(subject.problems().size(), 1U);
  EXPECT_THAT(subject.problems()[0].message, HasSubstr("discards that question"));
}

TEST_F(service_mistakes, include_a_wait_until_the_past_but_not_until_now) {
  EXPECT_EQ(run([](entity& self) { return self.wait_until(self.now() - 1ms); }).error().code,
            errc::invalid_argument);
  const quorate::timestamp end{1'893'456'001s};
  script = [end](entity& self) { return self.now() > end ? result<void>{} : self.wait_until(end); };
  const auto waiter = subject.start_request("k", act{});
  subject.advance(1'001ms);
  EXPECT_TRUE(waiter.get());
  EXPECT_EQ(subject.problems().size(), 1U);
}

TEST_F(service_mistakes, do_not_include_setting_a_cron_reminder_in_each_call) {
  for (int call = 0; call < 10; ++call) {
    ASSERT_TRUE(run([](entity& self) -> result<void> {
      self.set_cron_reminder("r", "every 1m", tick{});
      return {};
    }));
    subject.advance(30s);
  }
  EXPECT_EQ(count(), 5);
  EXPECT_TRUE(run([](entity& self) -> result<void> {
    self.erase_after(1h);
    self.set_reminder("other", 1s, tick{});
    EXPECT_THAT(self.reminders(), testing::ElementsAre(testing::Pair("other", self.now() + 1s),
                                                       testing::Pair("r", self.now() + 1min)));
    self.cancel_reminder("r");
    EXPECT_EQ(self.reminders().size(), 1U);
    return {};
  }));
}

class mistakes_in_a_cluster : public testing::Test {
protected:
  template <class Enum>
  result<quorate::durable_entities> join_with_key() {
    static constexpr quorate::table<std::pair<int, Enum>, tally> stock{"stock"};
    return quorate::durable_entities::join(
      store, "shops",
      quorate::durable_behavior<tally>{}.use(stock).template on<act>([](entity& self, const act&) {
        self[stock].put({1, Enum::large}, {});
      }));
  }

  quorate::local_cluster cluster = quorate::start_single_node();
  quorate::client store = cluster.client();
};

TEST_F(mistakes_in_a_cluster, include_a_changed_enum_in_the_key_of_a_row) {
  ASSERT_TRUE(join_with_key<size>().value().request("k", act{}));
  EXPECT_THAT(join_with_key<size_with_insertion>().error().message, HasSubstr("'stock'"));
  EXPECT_TRUE(join_with_key<size_with_addition>());
}

TEST_F(mistakes_in_a_cluster, include_a_recorded_table_that_the_behavior_lacks) {
  ASSERT_TRUE(join_with_key<size>());
  quorate::durable_behavior<tally> behavior;
  const auto join = [&] { return quorate::durable_entities::join(store, "shops", behavior); };
  EXPECT_THAT(join().error().message, HasSubstr("behavior.drop_table(\"stock\")"));
  behavior.drop_table("stock");
  EXPECT_TRUE(join());
}

TEST_F(mistakes_in_a_cluster, include_two_job_types_with_one_name) {
  constexpr quorate::job_queue<tick, copied_tick> both{"ticks"};
  EXPECT_THAT(both.work(store, 1, [](const quorate::job&, const auto&) {}).error().message,
              HasSubstr("twice"));
}

TEST_F(mistakes_in_a_cluster, do_not_include_a_schedule_with_the_name_of_a_job_type) {
  std::atomic<bool> has_run{false};
  const auto workers = ticks.work(store, 1,
                                  [&](const quorate::job&, const tick&) { has_run = true; });
  ASSERT_TRUE(quorate::queue(store, "ticks").schedule("tick", "every 1s", "{}"));
  EXPECT_TRUE(quorate::wait_until([&] { return has_run.load(); }));
}

} // namespace
} // namespace mistakes_test
