// An operator retries failing deliveries while their host runs.
#include "quorate/durable/oldest_work.hpp"
#include "quorate/quorate.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <stdexcept>

namespace quorate::retry_api {
namespace {

using namespace std::chrono_literals;

struct tally {
  int count = 0;
  QUORATE_SCHEMA("tally", 1, count)
};
struct prepare {
  QUORATE_SCHEMA("prepare", 1)
};
struct bump {
  QUORATE_SCHEMA("bump", 1)
};

TEST(failing_deliveries, run_at_once_when_an_operator_retries_them) {
  auto cluster = start_single_node();
  const auto store = cluster.client();
  std::atomic<bool> has_bug{true};
  durable_behavior<tally> behavior;
  behavior.on<prepare>([](auto& self, const prepare&) {
    self.send("receiver", bump{});
    self.set_reminder("bump", 1ms, bump{});
    self.erase_after(2ms);
  });
  behavior.on<bump>([&has_bug](auto& self, const bump&) {
    if (has_bug)
      throw std::runtime_error{"bug"};
    ++self->count;
  });
  durable_options options;
  options.first_backoff = options.longest_backoff = 1h;
  options.on_problem = [](const std::string&, const error&) {};
  const auto host = durable_entities::join(store, "tallies", behavior, options).value();
  ASSERT_TRUE(host.request("sender", prepare{}));
  const auto items = [&](durable_item_kind kind) {
    return list_durable_items(store, "tallies", kind).value().items;
  };
  ASSERT_TRUE(wait_until([&] { // The expiry waits for the reminder, which is named as the cause.
    const auto late = find_oldest_work(store, {"tallies"}).value().deliveries.oldest;
    return late.size() == 2 && std::all_of(late.begin(), late.end(), [](const auto& x) {
             return x.note.find("Attempt 1 has failed") != std::string::npos;
           });
  }));
  has_bug = false;
  EXPECT_EQ(redeliver_dead_letters(store, "tallies", "", false).value().failing, 2U);
  EXPECT_TRUE(wait_until([&] {
    return items(durable_item_kind::message).empty() && items(durable_item_kind::reminder).empty();
  }));
  EXPECT_EQ(items(durable_item_kind::state).at(0).json, R"({"count":1})");
}

} // namespace
} // namespace quorate::retry_api
