// Reminders that leave the store with their states, through the public interface. The database's
// simulation has the races.
#include "quorate/backup.hpp"
#include "quorate/durable/rewrite.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/memory_database.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <optional>

namespace evicted_reminders_test {
namespace {

using namespace std::chrono_literals;
using quorate::wait_until;
using testing::ElementsAre;

struct session {
  int rings = 0;
  std::string padding{};
  QUORATE_SCHEMA("session", 1, rings, padding)
};
struct ring {
  std::string padding{};
  QUORATE_SCHEMA("ring", 1, padding)
};
/// Sets a reminder, if it has a name.
struct set_alarm {
  using reply = int; ///< The rings so far.
  std::string name{};
  std::int64_t delay_ms = 86'400'000;
  std::size_t reminder_bytes = 0;
  std::size_t state_bytes = 0;
  QUORATE_SCHEMA("set_alarm", 1, name, delay_ms, reminder_bytes, state_bytes)
};

class evicted_reminders : public testing::Test {
protected:
  evicted_reminders() {
    options.shards.count = 4;
    options.attempts_max = 1;
    options.on_problem = [](const std::string&, const quorate::error&) {};
    options.database = database.handle();
    options.evict_after = 0ms;
  }

  quorate::durable_entities join(const std::string& set = "sessions") {
    using entity = quorate::durable_entity<session>;
    const auto on_alarm = [](entity& self, const set_alarm& x) {
      if (!x.name.empty()) {
        self->padding = std::string(x.state_bytes, 'x') + x.name;
        self.set_reminder(x.name, std::chrono::milliseconds{x.delay_ms},
                          ring{std::string(x.reminder_bytes, 'x')});
      }
      return self->rings;
    };
    const auto on_ring = [this](entity& self, const ring&) {
      if (fails)
        throw std::runtime_error{"broken"};
      ++self->rings;
      ++rings;
    };
    auto out = quorate::durable_entities::join(
                 cluster.client(), set,
                 quorate::durable_behavior<session>{}.on<set_alarm>(on_alarm).on<ring>(on_ring),
                 options)
                 .value();
    EXPECT_TRUE(
      wait_until([&] { return quorate::has_durable_database(cluster.client(), set).value(); }));
    return out;
  }
  quorate::durable_set_info info() {
    return quorate::list_durable_sets(cluster.client()).value().at(0);
  }
  bool evicts_all(std::uint64_t remaining_lists = 0) {
    return wait_until([&] {
      const auto found = info();
      return found.entities == 0 && found.with_reminders == remaining_lists;
    });
  }
  std::vector<std::string> reminders_of(const std::string& key) {
    const auto found = read_durable_reminders(cluster.client(), "sessions", key, *options.database);
    std::vector<std::string> out;
    for (const auto& item : found.value())
      out.push_back(item.reminder);
    return out;
  }

  quorate::local_cluster cluster = quorate::start_single_node(16 << 20);
  quorate::testing::memory_database database;
  quorate::durable_options options;
  std::atomic<int> rings{0};
  std::atomic<bool> fails{false};
};

TEST_F(evicted_reminders, fire_once_at_the_next_owner) {
  std::optional host = join();
  quorate::pause_durable_set(cluster.client(), "sessions").value();
  host->request("a", set_alarm{"now", 1}).value();
  host->request("a", set_alarm{"tomorrow"}).value();
  ASSERT_TRUE(evicts_all());
  host.reset();
  quorate::resume_durable_set(cluster.client(), "sessions").value();
  host = join();
  ASSERT_TRUE(wait_until([&] { return rings > 0 && reminders_of("a").size() == 1; }));
  ASSERT_TRUE(evicts_all());
  EXPECT_EQ(host->request("a", set_alarm{}).value(), 1);
  EXPECT_THAT(reminders_of("a"), ElementsAre("tomorrow"));
}

TEST_F(evicted_reminders, can_be_removed_and_retried_by_an_operator) {
  const auto host = join();
  fails = true;
  for (const auto& each : {set_alarm{"kept"}, set_alarm{"removed"}, set_alarm{"failing", 1}})
    host.request("a", each).value();
  ASSERT_TRUE(wait_until([&] { return info().dead_letters == 1; }));
  ASSERT_TRUE(evicts_all());
  EXPECT_TRUE(quorate::remove_durable_reminder(cluster.client(), "sessions", "a", "removed"));
  EXPECT_EQ(quorate::remove_durable_reminder(cluster.client(), "sessions", "b", "any").error().code,
            quorate::errc::key_absent);
  ASSERT_TRUE(evicts_all());
  fails = false;
  EXPECT_EQ(quorate::retry_dead_letters(cluster.client(), "sessions", "a").value(), 1U);
  ASSERT_TRUE(wait_until([&] { return host.request("a", set_alarm{}).value() == 1; }));
  ASSERT_TRUE(evicts_all());
  EXPECT_THAT(reminders_of("a"), ElementsAre("kept"));
}

TEST_F(evicted_reminders, stay_in_the_store_if_they_are_large_and_return_with_a_detachment) {
  const auto host = join();
  for (const auto* key : {"large", "small"})
    host.request(key, set_alarm{"first"}).value();
  ASSERT_TRUE(evicts_all());
  host.request("large", set_alarm{"second", 90'000'000, 20'000}).value();
  ASSERT_TRUE(evicts_all(1));
  EXPECT_THAT(reminders_of("large"), ElementsAre("first", "second"));
  ASSERT_TRUE(detach_durable_set(cluster.client(), "sessions", *options.database));
  EXPECT_EQ(list_durable_items(cluster.client(), "sessions", quorate::durable_item_kind::reminder)
              ->items.size(),
            3U);
}

TEST_F(evicted_reminders, leave_a_crowded_store_early_but_a_small_set_stays) {
  options.evict_after = 1h;
  const auto small = join("a-small-set");
  const auto large = join();
  small.request("k", set_alarm{"tomorrow"}).value();
  for (int key = 0; key < 60; ++key)
    ASSERT_TRUE(wait_until([&] {
      return large.request(std::to_string(key), set_alarm{"x", 86'400'000, 0, 400'000}).has_value();
    }));
  const auto is_reported = [&](const char* set) {
    const auto found = quorate::assess_health({read_application_facts(cluster.client(), 30s)});
    return std::any_of(found.problems.begin(), found.problems.end(), [set](const auto& x) {
      return x.check == quorate::health_check::early_evictions && x.name == set;
    });
  };
  EXPECT_TRUE(wait_until([&] { return is_reported("sessions"); }));
  EXPECT_FALSE(is_reported("a-small-set"));
  EXPECT_EQ(info().entities, 1U);
  const auto is_resident = [&](const char* key) {
    return !list_durable_items(cluster.client(), "sessions", quorate::durable_item_kind::state, key)
              ->items.empty();
  };
  EXPECT_FALSE(is_resident("0"));
  EXPECT_TRUE(is_resident("59"));
}

} // namespace
} // namespace evicted_reminders_test
