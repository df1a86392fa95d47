// A backlog of messages between durable entities, in a store with little memory.
#include "quorate/quorate.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace quorate {

namespace {

struct tally {
  int count = 0;
  QUORATE_SCHEMA("tally", 1, count)
};
struct emit_readings {
  QUORATE_SCHEMA("emit_readings", 1)
};
struct sensor_reading {
  QUORATE_SCHEMA("sensor_reading", 1)
};
struct get_tally {
  using reply = int;
  QUORATE_SCHEMA("get_tally", 1)
};

struct get_report {
  using reply = std::string;
  QUORATE_SCHEMA("get_report", 1)
};

TEST(stored_replies, leave_memory_for_live_data_and_can_be_removed) {
  auto cluster = start_single_node(2 << 20);
  auto store = cluster.client();
  durable_behavior<get_report> behavior;
  behavior.on<get_report>([](auto&, const auto&) { return std::string(8'000, 'x'); });
  const auto host = durable_entities::join(store, "reports", behavior).value();
  std::uint64_t count = 0;
  while (count < 1'000 && host.request("k", get_report{}, {std::to_string(count)}))
    ++count;
  EXPECT_EQ(host.request("k", get_report{}, {"new"}).error().code, errc::memory_full);
  EXPECT_TRUE(host.request("k", get_report{}, {"0"}));
  EXPECT_TRUE(store.put("live", "1"));
  EXPECT_EQ(list_durable_sets(store)->at(0).stored_replies, count);
  EXPECT_EQ(remove_durable_replies(store, "reports", "").value(), count);
  EXPECT_TRUE(host.request("k", get_report{}, {"new"}));
}

TEST(a_backlog, slows_its_senders_and_drains_from_an_overfilled_store) {
  using namespace std::chrono_literals;
  constexpr int readings_per_request = 100;
  auto cluster = start_single_node(1 << 20);
  auto store = cluster.client();
  durable_options options;
  options.shards.count = 8;
  options.on_problem = [](const std::string&, const error&) {};
  durable_behavior<tally> behavior;
  behavior
    .on<emit_readings>([](auto& self, const emit_readings&) {
      for (int i = 0; i < readings_per_request; ++i)
        self.send("totals", "all", sensor_reading{});
    })
    .on<sensor_reading>([](auto& self, const sensor_reading&) {
      if (self.state().count++ == 0) // The first delivery adds more data than it frees.
        self.set_reminder("later", 1h, emit_readings{});
    })
    .on<get_tally>([](auto& self, const get_tally&) { return self.state().count; });

  const auto sensors = durable_entities::join(cluster.client(), "sensors", behavior, options);
  ASSERT_TRUE(sensors);
  int sent = 0;
  auto emitted = sensors->request("s", emit_readings{});
  for (; emitted; emitted = sensors->request("s", emit_readings{}))
    sent += readings_per_request;
  EXPECT_EQ(emitted.error().code, errc::memory_full);
  EXPECT_THAT(emitted.error().message,
              testing::HasSubstr("'totals' has a backlog of " + std::to_string(sent)));

  // This unrelated write exceeds the limit by more than the size of any reserve.
  const std::string value(2 << 20, 'x');
  ASSERT_TRUE(store.run(txn{{}, {put_request{"a", value}, put_request{"b", value}}, {}}));
  ASSERT_FALSE(store.put("c", "x"));
  const auto totals = durable_entities::join(cluster.client(), "totals", behavior, options);
  ASSERT_TRUE(totals) << to_string(totals.error());
  EXPECT_TRUE(wait_until([&] { return totals->request("all", get_tally{}).value_or(0) == sent; }));
}

} // namespace

} // namespace quorate
