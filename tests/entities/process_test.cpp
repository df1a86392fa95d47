// Tests the process-wide aspects of sharding: joining sets, handler threads, metrics and graceful
// shutdown.
#include "quorate/actor_system.hpp"
#include "quorate/node.hpp"
#include "quorate/presence.hpp"
#include "tests/entities/service.hpp"

#include <gtest/gtest.h>

#include <array>
#include <future>

namespace quorate::entity_tests {
namespace {

node start_single_node(std::chrono::milliseconds deadline = 30s) {
  node_options options;
  options.name = "n1";
  options.in_memory = true;
  options.listen = "127.0.0.1:0";
  options.deadline = deadline;
  auto started = node::start(options).value();
  membership_policy alone;
  alone.target_members = 1;
  EXPECT_TRUE(started.provision(alone));
  EXPECT_TRUE(started.wait_until_joined(30s));
  return started;
}

TEST(a_sharded_process, keeps_receiving_calls_after_a_refused_second_join) {
  entity_test_service app;
  const auto store = app.store();
  shard_callbacks callbacks;
  callbacks.on_call = [](incoming_call call) { call.reply(std::string{"here"}); };
  const auto first = shards::join(store, "carts", callbacks);
  EXPECT_FALSE(shards::join(store, "carts", callbacks));
  EXPECT_TRUE(shards::join(app.store(), "carts", {}, {64, 0}).value().call("ada", ""));
}

TEST(a_sharded_process, runs_a_bounded_number_of_handlers) {
  entity_test_service app;
  std::atomic<int> entered{0};
  std::promise<void> release;
  shard_callbacks callbacks;
  callbacks.on_call = [&, released = release.get_future().share()](incoming_call call) {
    ++entered;
    released.wait();
    call.reply(std::string{});
  };
  shards_options options;
  options.handler_threads_max = 2;
  const auto set = shards::join(app.store(), "slow", callbacks, options).value();
  auto first = set.async_call("a", "");
  auto second = set.async_call("b", "");
  EXPECT_TRUE(wait_until([&] { return entered == 2; }));
  EXPECT_FALSE(set.call("c", "", 200ms));
  release.set_value();
  EXPECT_TRUE(first.get() && second.get() && set.call("c", ""));
  EXPECT_EQ(entered, 3) << "the expired call never ran";
}

TEST(a_sharded_process, runs_nested_calls_while_two_processes_wait_for_each_other) {
  entity_test_service app;
  std::array<std::optional<shards>, 2> own;
  std::array<std::optional<shards>, 2> other;
  std::atomic<int> entered{0};
  for (const std::size_t i : {0U, 1U}) {
    shard_callbacks callbacks;
    callbacks.on_call = [&, i](incoming_call call) {
      if (call.input().size() == 3) {
        ++entered;
        EXPECT_TRUE(wait_until([&] { return entered >= 2; }));
      }
      if (call.input().empty())
        return call.reply(std::string{"done"});
      const std::string rest{call.input().substr(1)};
      call.reply(other[i]->async_call(std::string{call.key()} + '.', rest).get());
    };
    shards_options options;
    options.handler_threads_max = 1;
    const auto process = app.store();
    own[i] = shards::join(process, std::to_string(i), callbacks, options).value();
    other[i] = shards::join(process, std::to_string(1 - i), {}, {64, 0}).value();
  }
  std::vector<std::future<result<std::string>>> replies;
  for (std::size_t i = 0; i < 20; ++i)
    replies.push_back(own[i % 2]->async_call(std::to_string(i), "abc"));
  for (auto& each : replies)
    EXPECT_EQ(each.get().value_or("failed"), "done");
}

TEST(a_sharded_process, fails_joins_and_calls_once_its_node_has_stopped) {
  auto self = start_single_node();
  const auto store = self.client();
  const auto set = shards::join(store, "carts", {}).value();
  ASSERT_TRUE(self.stop());
  EXPECT_EQ(set.call("ada", "").error().code, errc::shutting_down);
  EXPECT_EQ(shards::join(store, "orders", {}).error().code, errc::shutting_down);
}

TEST(a_sharded_process, is_present_only_while_it_announces_itself) {
  entity_test_service all;
  const auto store = all.store();
  const auto set = shards::join(store, "carts", {}).value();
  const auto observer = presence::announce(all.store(), "observer").value();
  EXPECT_TRUE(observer.others().empty());
  auto announced = std::make_optional(presence::announce(store, "").value());
  EXPECT_TRUE(wait_until([&] { return observer.others().size() == 1; }));
  announced.reset();
  EXPECT_TRUE(wait_until([&] { return observer.others().empty(); }));
}

TEST(a_sharded_process, stops_after_an_on_end_that_outlasts_the_request_timeout) {
  auto self = start_single_node(3s);
  std::atomic<bool> has_written{false};
  shard_callbacks callbacks;
  callbacks.on_end = [&, store = self.client()](const shard&) mutable {
    std::this_thread::sleep_for(3500ms);
    has_written = static_cast<bool>(store.put("state", "saved"));
  };
  const auto set = shards::join(self.client(), "slow", callbacks, {1}).value();
  ASSERT_TRUE(wait_until([&] { return !set.owned().empty(); }));
  EXPECT_TRUE(self.stop());
  EXPECT_TRUE(has_written);
}

TEST(a_sharded_process, reports_an_on_end_that_times_out_when_it_stops) {
  auto self = start_single_node();
  std::promise<void> release;
  shard_callbacks callbacks;
  callbacks.on_end = [released = release.get_future().share()](const shard&) { released.wait(); };
  const auto set = shards::join(self.client(), "stuck", callbacks, {1, 1, "", 1s}).value();
  EXPECT_TRUE(wait_until([&] { return !set.owned().empty(); }));
  const auto stopped = self.stop();
  release.set_value();
  ASSERT_FALSE(stopped);
  EXPECT_EQ(stopped.error().code, errc::deadline_exceeded);
}

TEST(a_sharded_process, counts_its_entities_and_destroys_their_actor_system_before_its_node) {
  auto self = start_single_node();
  const auto host = make_actor_system();
  const auto ignore = [](caf::event_based_actor*, const entity&) -> caf::behavior {
    return {[](int) {}};
  };
  const auto set = entities::join(self.client(), *host, "carts", {}, ignore).value();
  for (const auto* key : {"a", "b", "a"})
    actors::anon_send(set.at(key), 1);
  EXPECT_TRUE(wait_until([&] {
    const auto counters = self.status().value().counters;
    return std::any_of(counters.begin(), counters.end(), [](const counter& x) {
      return x.name == "entities_active" && x.label == "carts" && x.value == 2;
    });
  }));
}

} // namespace
} // namespace quorate::entity_tests
