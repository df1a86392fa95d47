// The reminders, expiries and pending work of entities in an export and an import.
#include "quorate/internal/durable.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/memory_database.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <random>
#include <set>
#include <sstream>

namespace transfer_timers_test {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

constexpr std::int64_t day_ms = 86'400'000;

struct plan {
  int level = 0;
  QUORATE_SCHEMA("plan", 1, level)
};
struct ring {
  std::int64_t number = 0;
  QUORATE_SCHEMA("ring", 1, number)
};
struct note {
  QUORATE_SCHEMA("note", 1)
};
enum action : std::uint8_t { level, once, periodic, cron, expire, rows, send };
struct act {
  int what = 0;
  std::int64_t number = 0;
  std::string name = "r";
  QUORATE_SCHEMA("act", 1, what, number, name)
};

constexpr quorate::table<int, note> notes{"notes"};

void on_act(quorate::durable_entity<plan>& self, const act& x) {
  const std::chrono::milliseconds delay{x.number};
  if (x.what == level)
    self->level = static_cast<int>(x.number);
  else if (x.what == once)
    self.set_reminder(x.name, delay, ring{x.number});
  else if (x.what == periodic)
    self.set_periodic_reminder(x.name, delay, ring{x.number});
  else if (x.what == cron)
    self.set_cron_reminder(x.name, "0 3 29 2 *", ring{x.number});
  else if (x.what == expire)
    self.erase_after(delay);
  else if (x.what == send)
    self.send(x.name, ring{x.number});
  for (int row = 0; x.what == rows && row < x.number % 400; ++row)
    self[notes].put(row, {});
}

class timer_transfer : public testing::Test {
protected:
  timer_transfer() {
    options.shards.count = 4;
    options.on_problem = [](const std::string&, const quorate::error&) {};
  }

  quorate::durable_entities join(const std::string& set) {
    const auto on_ring = [this](quorate::durable_entity<plan>&, const ring& x) {
      if (x.number < 0)
        throw std::runtime_error{"broken"};
      ++rings;
    };
    quorate::durable_behavior<plan> behavior;
    behavior.use(notes).on<act>(on_act).on<ring>(on_ring);
    return quorate::durable_entities::join(store, set, behavior, options).value();
  }
  std::string lines_of(const std::string& set, const std::string& key = {},
                       bool omits_pending = false) {
    quorate::export_options selection{key, false, options.database};
    selection.omits_pending = omits_pending;
    std::ostringstream out;
    refused = export_durable_entities(store, set, out, selection).value().refused;
    return out.str();
  }
  std::multiset<std::string> sorted_lines_of(const std::string& set) {
    std::multiset<std::string> out;
    std::istringstream in{lines_of(set)};
    for (std::string line; std::getline(in, line);)
      out.insert(line);
    return out;
  }
  /// Returns the counts of created, replaced and unchanged entities, and all failures.
  std::string import(const std::string& set, const std::string& lines,
                     const quorate::import_options& settings = {}) const {
    std::istringstream in{lines};
    const auto done = import_durable_entities(store, set, in, settings).value();
    auto out = std::to_string(done.created) + ' ' + std::to_string(done.replaced) + ' '
               + std::to_string(done.unchanged);
    for (const auto* failures : {&done.bad_lines, &done.conflicts})
      for (const auto& each : failures->listed)
        out += "; " + each.cause;
    return out;
  }

  quorate::local_cluster cluster = quorate::start_single_node();
  quorate::client store = cluster.client();
  quorate::durable_options options;
  quorate::transfer_failures refused;
  std::atomic<int> rings{0};
};

std::string edited(std::string text, const std::string& from, const std::string& to) {
  return text.replace(text.find(from), from.size(), to);
}

std::string stamp_in(const std::string& line) {
  return line.substr(line.find("stamp") + 8, 16);
}

std::string line_with_reminder(const std::string& fields) {
  return R"({"key": "k", "reminders": [{"name": "r", "type": "ring", "message": {}, )" + fields
         + "}]}";
}

TEST_F(timer_transfer, random_timers_survive_a_round_trip) {
  const auto from = join("from");
  const auto to = join("to");
  const std::string names[]{"a", "b/\"", "\xff", "é"};
  for (unsigned seed = 0; seed < 40; ++seed) {
    std::mt19937 random{seed};
    for (auto count = 1 + random() % 6; count > 0; --count)
      from
        .request(std::to_string(seed),
                 act{static_cast<int>(random() % send),
                     day_ms + static_cast<std::int64_t>(random()), names[random() % 4]})
        .value();
  }
  const auto lines = lines_of("from");
  EXPECT_THAT(lines, AllOf(HasSubstr("period_ms"), HasSubstr("cron"), HasSubstr("expires")));
  const auto created = import("to", lines, {false, {}, true});
  EXPECT_EQ(lines_of("to"), "");
  EXPECT_EQ(import("to", lines), created);
  EXPECT_EQ(sorted_lines_of("to"), sorted_lines_of("from"));
  EXPECT_EQ(import("to", lines), "0 0 " + created.substr(0, created.find(' ')));
}

TEST_F(timer_transfer, an_overdue_reminder_fires_and_a_passed_expiry_is_a_conflict) {
  const auto host = join("s");
  const std::string past = R"("2020-01-01T00:00:00Z")";
  EXPECT_EQ(import("s", line_with_reminder(R"("due": )" + past)), "1 0 0");
  EXPECT_TRUE(quorate::wait_until([this] { return rings == 1; }));
  EXPECT_THAT(import("s", R"({"key": "e", "state": {}, "reminders": [], "expires": )" + past + '}'),
              StartsWith("0 0 0; The line's expiry has passed"));
}

TEST_F(timer_transfer, a_restored_state_gets_its_own_timers_and_loses_the_others) {
  const auto host = join("s");
  for (const auto& step : {act{level, 1}, act{once, day_ms}})
    host.request("k", step).value();
  const auto saved = lines_of("s");
  for (const auto& step : {act{level, 2}, act{expire, day_ms}, act{cron, 0, "other"}})
    host.request("k", step).value();
  const quorate::import_options restore{true, stamp_in(lines_of("s"))};
  const auto old_format = saved.substr(0, saved.find(R"(,"reminders")")) + '}';
  EXPECT_THAT(import("s", old_format, restore), StartsWith("0 0 0; The entity has reminders"));
  EXPECT_EQ(import("s", saved, restore), "0 1 0");
  EXPECT_EQ(lines_of("s"), saved);
  EXPECT_EQ(import("s", edited(old_format, R"(l":1)", R"(l":3)"), {true}), "0 1 0");
  EXPECT_THAT(lines_of("s"), AllOf(HasSubstr(R"("level":3)"), HasSubstr(R"("name":"r")")));
}

TEST_F(timer_transfer, an_extended_expiry_is_a_conflict_but_a_fast_reminder_is_none) {
  const auto host = join("s");
  for (const auto& step : {act{level, 1}, act{expire, day_ms}, act{periodic, 20}})
    host.request("k", step).value();
  const auto repair = [this] { return edited(lines_of("s"), R"(l":1)", R"(l":2)"); };
  const auto stale = repair();
  host.request("k", act{expire, 2 * day_ms}).value();
  EXPECT_THAT(import("s", stale, {true}), HasSubstr("has changed since its export"));
  const auto fresh = repair();
  ASSERT_TRUE(quorate::wait_until([this, before = rings.load()] { return rings > before + 2; }));
  EXPECT_EQ(import("s", fresh, {true}), "0 1 0");
}

TEST_F(timer_transfer, timers_in_sql_are_exported_and_replaced) {
  const quorate::testing::memory_database database;
  options.database = database.handle();
  const auto host = join("s");
  for (const auto& step : {act{level, 1}, act{once, day_ms}, act{expire, day_ms}})
    host.request("k", step).value();
  const auto lines = lines_of("s");
  EXPECT_THAT(lines, AllOf(HasSubstr(R"("name":"r")"), HasSubstr("expires")));
  EXPECT_EQ(lines_of("s", "k"), lines);
  EXPECT_EQ(import("s", edited(lines, R"("r")", R"("q")"), {true}), "0 1 0");
  EXPECT_THAT(lines_of("s"), AllOf(HasSubstr(R"("q")"), Not(HasSubstr(R"("r")"))));
}

TEST_F(timer_transfer, a_pending_message_is_refused_until_it_is_handled) {
  const auto host = join("s");
  host.request("k", act{level, 1}).value();
  quorate::pause_durable_set(store, "s").value();
  for (const auto* receiver : {"k", "stateless"})
    host.request("sender", act{send, 1, receiver}).value();
  EXPECT_THAT(lines_of("s"), Not(HasSubstr(R"("k")")));
  ASSERT_EQ(refused.count, 2U);
  EXPECT_THAT(refused.listed[0].cause, HasSubstr("pending messages"));
  EXPECT_THAT(lines_of("s", {}, true), HasSubstr(R"("k")"));
  EXPECT_EQ(refused.count, 0U);
  quorate::resume_durable_set(store, "s").value();
  EXPECT_TRUE(quorate::wait_until([this] { return !lines_of("s", "k").empty(); }));
}

TEST_F(timer_transfer, a_dead_letter_is_refused) {
  options.attempts_max = 1;
  const auto host = join("s");
  host.request("sender", act{send, -1, "k"}).value();
  EXPECT_TRUE(quorate::wait_until([this] {
    lines_of("s");
    return refused.count == 1 && refused.listed[0].cause.find("dead letters") != std::string::npos;
  }));
}

TEST_F(timer_transfer, a_bad_timer_changes_nothing) {
  const auto host = join("s");
  const std::string due = R"("due": "2100-01-01T00:00:00Z")";
  const auto good = line_with_reminder(due);
  const std::pair<std::string, std::string> cases[]{
    {line_with_reminder(R"("due": 5)"), "reminders[0].due"},
    {line_with_reminder(due + R"(, "period_ms": 0)"), "reminders[0].period_ms"},
    {line_with_reminder(due + R"(, "cron": "often")"), "reminders[0].cron"},
    {line_with_reminder(due + R"(, "version": 2)"), "reminders[0].type"},
    {line_with_reminder(due + R"(, "dew": 2)"), "reminders[0].dew"},
    {edited(good, "{}", R"({"numbr": 1})"), "reminders[0].message.numbr"},
    {edited(good, R"("r")", R"("_quorate/expiry")"), "reminders[0].name"},
    {R"({"key": "k", "reminders": [1]})", "reminders[0]"},
    {R"({"key": "k", "reminders": []})", "state"},
    {R"({"key": "k", "state": {}, "expires": "2100-01-01T00:00:00Z"})", "reminders"},
    {R"({"key": "k", "state": {}, "reminders": [], "expires": "soon"})", "expires"},
  };
  for (const auto& [bad, field] : cases)
    EXPECT_THAT(import("s", bad), StartsWith("0 0 0; The field '" + field + '\'')) << bad;
  EXPECT_EQ(lines_of("s"), "");
}

} // namespace
} // namespace transfer_timers_test
