// Waiting requests and questions through the public interface. Each client counts as a process.
#include "quorate/quorate.hpp"
#include "actors/durable/items.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

namespace quorate::waiting_api_test {
namespace {

using namespace std::chrono_literals;

struct gate {
  int permits = 0;
  std::string outcomes;
  QUORATE_SCHEMA("gate", 1, permits, outcomes)
};
struct add_permits {
  using reply = gate;
  int count = 0;
  QUORATE_SCHEMA("add_permits", 1, count)
};
struct take_permit {
  QUORATE_SCHEMA("take_permit", 1)
};
struct await_permit {
  QUORATE_SCHEMA("await_permit", 1)
};
struct run_script {
  QUORATE_SCHEMA("run_script", 1)
};

constexpr entity_set<gate, add_permits, take_permit, await_permit, run_script> gates{"gates"};
using entity = durable_entity<gate>;

class waiting_api : public testing::Test {
protected:
  durable_entities join() {
    const auto behavior = durable_behavior<gate>{}
                            .on<add_permits>([](entity& self, const add_permits& x) {
                              self->permits += x.count;
                              return self.state();
                            })
                            .on<take_permit>([](entity& self, const take_permit&) {
                              self.log("took a permit");
                              return --self->permits < 0 ? self.wait() : result<void>{};
                            })
                            .on_read<await_permit>([](const entity& self, const await_permit&) {
                              return self->permits == 0 ? self.wait() : result<void>{};
                            })
                            .on<run_script>(
                              [this](entity& self, const run_script&) { script(self); })
                            .on_reply<take_permit>([](entity& self, const result<void>& outcome) {
                              self->outcomes += outcome ? "ok" : to_string(outcome.error().code);
                            });
    durable_options options;
    options.shards.count = 4;
    options.on_problem = [](const std::string&, const error&) {};
    options.on_committed_call = [this](const committed_call& x) { logged += x.log.size(); };
    return durable_entities::join(cluster.client(), gates, behavior, options).value();
  }

  /// Returns when the request waits.
  template <class Message>
  std::future<errc> start(const std::string& key, const Message& message) {
    const auto outcome = std::make_shared<std::promise<errc>>();
    std::promise<std::function<void()>> waits;
    request_options options{{}, 5min};
    options.on_wait = [&](std::function<void()> stop) { waits.set_value(std::move(stop)); };
    caller.request(gates[key], message, options,
                   [outcome](const result<void>& x) { outcome->set_value(code_of(x)); });
    stop_waiting = waits.get_future().get();
    return outcome->get_future();
  }
  gate add(const std::string& key, int count = 0) {
    return caller.request(gates[key], add_permits{count}).value();
  }
  void run(const std::string& key, std::function<void(entity&)> actions) {
    script = std::move(actions);
    ASSERT_TRUE(caller.request(gates[key], run_script{}));
  }
  bool has_parked(std::size_t count) {
    return wait_until([&] {
      const auto items = list_durable_items(store, "gates", durable_item_kind::message)->items;
      return items.size() == count && std::all_of(items.begin(), items.end(), [](const auto& x) {
               return x.note.find("wait") != std::string::npos;
             });
    });
  }

  local_cluster cluster = start_single_node();
  client store = cluster.client();
  std::function<void(entity&)> script;
  std::function<void()> stop_waiting;
  std::atomic<std::size_t> logged{0};
  std::optional<durable_entities> host = join();
  durable_entities caller = durable_entities::connect(cluster.client(), "gates").value();
};

TEST_F(waiting_api, follows_the_shard_and_takes_effect_once) {
  std::vector<std::future<errc>> outcomes;
  for (int key = 0; key < 20; ++key)
    outcomes.push_back(start(std::to_string(key), take_permit{}));
  const auto successor = join();
  host.reset();
  for (int key = 0; key < 20; ++key) {
    add(std::to_string(key), 2);
    EXPECT_EQ(outcomes[key].get(), errc::none);
    EXPECT_EQ(add(std::to_string(key)).permits, 1);
  }
  EXPECT_TRUE(wait_until([&] { return logged == 20; })); // A call that waits logs nothing.
}

TEST_F(waiting_api, has_no_effect_after_its_timeout_or_a_stop) {
  EXPECT_EQ(code_of(caller.request(gates["k"], take_permit{}, {"id", 1s})), errc::not_ready);
  auto stopped = start("k", take_permit{});
  stop_waiting();
  EXPECT_EQ(stopped.get(), errc::not_ready);
  add("k", 1);
  EXPECT_EQ(add("k").permits, 1);
  EXPECT_TRUE(caller.request(gates["k"], take_permit{}, {"id"})); // No reply was stored.
  EXPECT_EQ(add("k").permits, 0);
}

TEST_F(waiting_api, refuses_a_read_whose_handler_may_write) {
  add("k", 1);
  request_options options;
  options.only_reads = true;
  EXPECT_EQ(code_of(caller.request(gates["k"], take_permit{}, options)), errc::invalid_argument);
  EXPECT_TRUE(caller.request(gates["k"], await_permit{}, options));
  options.expects_wait = true;
  EXPECT_TRUE(caller.request(gates["k"], await_permit{}, options));
}

TEST_F(waiting_api, ends_when_the_entity_expires) {
  run("k", [](entity& self) { self.save(); });
  auto request = start("k", await_permit{});
  run("asker", [](entity& self) { self.ask(gates["k"], take_permit{}); });
  ASSERT_TRUE(has_parked(1));
  run("k", [](entity& self) { self.erase_after(1ms); });
  EXPECT_EQ(request.get(), errc::key_absent);
  EXPECT_TRUE(wait_until([&] { return add("asker").outcomes == "key_absent"; }));
}

TEST_F(waiting_api, answers_parked_questions_in_their_order_at_the_next_host) {
  run("first", [](entity& self) { self.ask(gates["k"], take_permit{}); });
  ASSERT_TRUE(has_parked(1));
  run("second", [](entity& self) { self.ask(gates["k"], take_permit{}); });
  ASSERT_TRUE(has_parked(2));
  host.reset();
  host = join();
  ASSERT_TRUE(caller.request(gates["k"], add_permits{1}, {"id"}));
  EXPECT_TRUE(wait_until([&] { return add("first").outcomes == "ok"; }));
  EXPECT_TRUE(has_parked(1));
}

TEST_F(waiting_api, lists_parked_questions_by_their_age_and_not_by_their_keys) {
  for (std::size_t i = 1; i <= 2; ++i) {
    run(std::to_string(i), [](entity& self) { self.ask(gates["k"], take_permit{}); });
    ASSERT_TRUE(has_parked(i));
    std::this_thread::sleep_for(2ms);
  }
  // The older question gets the later key if its sender has seen a later revision.
  const durable::set_keys keys{"gates"};
  const auto stored = store.range(prefix(keys.parked("k").from))->entries;
  ASSERT_EQ(stored.size(), 2U);
  const auto items = api::items_in({{stored[0].key, shared_bytes::copy_of(stored[1].value)},
                                    {stored[1].key, shared_bytes::copy_of(stored[0].value)}},
                                   keys, durable::folder::inbox,
                                   [](std::string_view) { return std::string{}; });
  EXPECT_LT(items.at(0).since_ms, items.at(1).since_ms);
}

TEST_F(waiting_api, withdraws_a_question_that_is_cancelled_or_times_out) {
  run("cancels", [](entity& self) { self.ask(gates["k"], take_permit{}, named("permit")); });
  ASSERT_TRUE(has_parked(1));
  run("cancels", [](entity& self) { self.cancel_question("permit"); });
  run("hurries", [](entity& self) { self.ask(gates["k"], take_permit{}, unnamed().timeout(1ms)); });
  EXPECT_TRUE(wait_until([&] { return add("hurries").outcomes == "deadline_exceeded"; }));
  EXPECT_TRUE(wait_until(
    [&] { return store.range(prefix("_quorate/1/entities/gates/open/"))->entries.empty(); }));
  EXPECT_TRUE(has_parked(0));
  add("k", 1);
  EXPECT_EQ(add("k").permits, 1);
}

} // namespace
} // namespace quorate::waiting_api_test
