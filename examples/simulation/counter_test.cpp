// The example of docs/simulation.md: a sharded counter that loses updates, and its fix.
#include <quorate/quorate.hpp>
#include <quorate/testing/simulation_gtest.hpp>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>

namespace {

using namespace std::chrono_literals;
using quorate::testing::simulation;

// Only the shard's owner increments, so a plain read and write look safe.
bool increment(quorate::client& store, const quorate::shard& owned, bool is_fenced) {
  const auto before = store.get("count");
  if (!before)
    return false;
  const int count = *before ? std::stoi((*before)->value) : 0;
  quorate::txn write;
  if (is_fenced)
    write.when = {owned.still_held};
  write.then = {quorate::put_request{"count", std::to_string(count + 1)}};
  const auto written = store.run(write);
  return written && written->succeeded;
}

void count_under_faults(simulation& world, bool is_fenced) {
  std::atomic<int> confirmed{0};
  const auto service = [&](const quorate::node_options& options) {
    auto node = quorate::node::start(options).value();
    auto store = node.client();
    const auto counters = quorate::shards::join(store, "counters", {}, {1});
    if (!counters)
      return; // The simulation restarts the process.
    for (;; std::this_thread::sleep_for(500ms))
      for (const auto& owned : counters->owned())
        confirmed += increment(store, owned, is_fenced);
  };
  for (const auto* name : {"n1", "n2", "n3"})
    world.start(name, service);

  world.run_with_faults(60s);

  const int before = confirmed;
  world.eventually([&] { return confirmed > before; }, "The service doesn't recover.");
  const int expected = confirmed;
  const int stored = std::stoi(world.client().get("count").value()->value);
  EXPECT_GE(stored, expected) << "Confirmed increments were lost.";
}

// This test fails. Run it with --gtest_also_run_disabled_tests.
TEST(counter, DISABLED_loses_no_update_without_fencing) {
  const auto scenario = [](simulation& world) { count_under_faults(world, false); };
  EXPECT_TRUE(quorate::testing::passes_simulation({}, scenario));
}

TEST(counter, loses_no_update) {
  const auto scenario = [](simulation& world) { count_under_faults(world, true); };
  EXPECT_TRUE(quorate::testing::passes_simulation({}, scenario));
}

} // namespace
