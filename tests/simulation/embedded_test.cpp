// `durable_service::start`, the jobs of a stopping node, and handles that share a set.
#include "tests/simulation/helpers.hpp"
#include "tests/support/counters.hpp"

#include <quorate/application.hpp>

#include <atomic>
#include <future>
#include <map>
#include <optional>
#include <vector>

namespace counting {
namespace {

using namespace quorate;
using namespace std::chrono_literals;
using quorate::testing::simulation;
using simulation_test::background_load;
using simulation_test::expect_pass;
using simulation_test::start_three_nodes;
using simulation_test::three_names;
using simulation_test::with_client;
using std::this_thread::sleep_for;

/// Each job adds to the counter `chores` when it is done.
service::running_service start_counters(const node_options& options) {
  const auto do_chore = [](const job& claimed, const chore& x,
                           const service::service_client& own) -> result<void> {
    sleep_for(1s * x.seconds);
    const auto added = own.request(counters["chores"], add{}, {claimed.name});
    return added ? result<void>{} : added.error();
  };
  return service::durable_service{}
    .host(counters, counter_behavior())
    .work(chores, 2, do_chore)
    .start({options})
    .value();
}

/// Runs `main` in a fourth process.
void expect_pass_in_process(const std::function<void(simulation&, const node_options&)>& main) {
  expect_pass(
    [&](simulation& world) {
      start_three_nodes(world);
      bool is_done = false;
      world.start("app", [&](const node_options& options) {
        main(world, options);
        is_done = true;
      });
      world.eventually([&] { return is_done; }, "The process doesn't finish.", 5min);
    },
    2);
}

template <class T>
errc code_of(const result<T>& outcome) {
  return outcome ? errc::none : outcome.error().code;
}

TEST(embedded, a_service_is_ready_only_between_joining_its_sets_and_draining) {
  expect_pass_in_process([](simulation& world, const node_options& options) {
    start_counters(options).wait_until_ready(1min).value();
    world.partition({"app"}, 30s);
    auto restarted = start_counters(options);
    EXPECT_EQ(code_of(restarted.wait_until_ready(25s)), errc::deadline_exceeded);
    EXPECT_EQ(code_of(restarted.request(counters["a"], add{})), errc::unreachable);
    restarted.wait_until_ready(1min).value();

    auto reader = restarted.follow(counters["a"], follow{});
    EXPECT_EQ(code_of(reader.next(1s)), errc::not_ready);
    auto waiting = std::async(std::launch::async, [&] { return reader.next(1h); });
    sleep_for(1s);
    restarted.begin_drain();
    EXPECT_FALSE(restarted.is_ready());
    ASSERT_EQ(waiting.wait_for(1s), std::future_status::ready);
    EXPECT_EQ(code_of(waiting.get()), errc::shutting_down);
    EXPECT_EQ(restarted.request(counters["a"], add{}).value(), 1U);
    EXPECT_EQ(code_of(restarted.stop()), errc::none);
    EXPECT_EQ(code_of(restarted.request(counters["a"], add{}, {"id"})), errc::shutting_down);
  });
}

TEST(embedded, a_request_does_not_wait_behind_the_callbacks_of_watches) {
  expect_pass_in_process([](simulation& world, const node_options& options) {
    auto running = start_counters(options);
    running.wait_until_ready(1min).value();
    running.request(counters["a"], add{}).value();
    auto store = running.client();
    std::atomic<int> callback_count{0};
    std::vector<watch> watches;
    for (int i = 0; i < 2'000; ++i)
      watches.push_back(
        store.watch(only("news"), {}, [&callback_count](const result<watch_update>&) {
          sleep_for(5ms);
          ++callback_count;
        }));
    sleep_for(10s);
    callback_count = 0;
    store.put("news", "1").value();
    while (callback_count == 0)
      sleep_for(1ms);
    const auto before = world.elapsed();
    EXPECT_EQ(running.request(counters["a"], add{}).value(), 2U);
    EXPECT_LT(world.elapsed() - before, 500ms);
    EXPECT_LT(callback_count, 1'000);
  });
}

TEST(embedded, a_stop_has_its_delay_only_after_a_probe) {
  for (const bool is_probed : {false, true})
    expect_pass_in_process([is_probed](simulation& world, const node_options& options) {
      service::start_options settings{options};
      settings.process.shutdown_delay = 1min;
      auto running = service::durable_service{}
                       .host(counters, counter_behavior())
                       .start(settings)
                       .value();
      running.wait_until_ready(1min).value();
      while (is_probed && !running.is_ready())
        sleep_for(100ms);
      const auto before = world.elapsed();
      EXPECT_EQ(code_of(running.stop(5min)), errc::none);
      EXPECT_EQ(world.elapsed() - before > 50s, is_probed);
    });
}

TEST(embedded, a_stop_completes_a_long_job_that_calls_an_entity) {
  expect_pass_in_process([](simulation&, const node_options& options) {
    auto running = start_counters(options);
    running.wait_until_ready(1min).value();
    running.request(counters["a"], chore{40}).value();
    sleep_for(1s);
    EXPECT_EQ(code_of(running.stop(1min)), errc::none);
    running = start_counters(options);
    running.wait_until_ready(1min).value();
    EXPECT_EQ(running.request(counters["chores"], add{}).value(), 2U);
  });
}

TEST(embedded, a_stop_keeps_its_deadline_and_hands_off_despite_a_hung_job) {
  expect_pass_in_process([](simulation& world, const node_options& options) {
    auto running = start_counters(options);
    running.wait_until_ready(1min).value();
    running.request(counters["a"], chore{60}).value();
    sleep_for(1s);
    const auto before = world.elapsed();
    EXPECT_EQ(code_of(running.stop(10s)), errc::deadline_exceeded);
    EXPECT_LT(world.elapsed() - before, 10'100ms);
    EXPECT_FALSE(running.has_stopped());
    EXPECT_EQ(code_of(running.client().get("key")), errc::shutting_down);
    EXPECT_EQ(code_of(running.stop(2min)), errc::deadline_exceeded);
    EXPECT_TRUE(running.has_stopped());
    EXPECT_LT(world.elapsed() - before, 61s) << "The second stop ends with the job.";
  });
}

TEST(embedded, a_node_reports_the_job_that_its_stop_abandons) {
  for (const bool waits : {false, true})
    expect_pass_in_process([waits](simulation&, const node_options& options) {
      auto started = node::start(options).value();
      started.wait_until_joined(1min).value();
      queue jobs{started.client(), "jobs"};
      bool is_recorded = false;
      work_options settings;
      settings.on_attempt_ended = [&](const auto& x) {
        is_recorded = x.state == attempt_state::done;
      };
      const auto slow = [](const job&) -> result<std::string> {
        sleep_for(30s);
        return std::string{};
      };
      auto workers = jobs.work(1, slow, settings).value();
      jobs.add("slow", "").value();
      sleep_for(1s);
      EXPECT_EQ(code_of(waits ? started.stop(1min) : started.stop()),
                waits ? errc::none : errc::deadline_exceeded);
      workers.drain();
      EXPECT_EQ(is_recorded, waits);
    });
}

TEST(embedded, callers_keep_working_while_their_process_s_host_joins_and_leaves) {
  expect_pass_in_process([](simulation& world, const node_options& options) {
    with_client(world, options, false, [&](const client& store) {
      const auto caller = durable_entities::connect(store, "counters").value();
      std::optional<durable_entities> host;
      std::uint64_t count = 0;
      const background_load load{
        5ms, [&] {
          const auto other = durable_entities::connect(store, "counters").value();
          const auto& used = world.random(2) == 0 ? caller : other;
          const auto value = used.request("a", add{}, {std::to_string(count), 1min}).value();
          world.require(value == ++count, "A request was lost or repeated.");
        }};
      for (int round = 0; round < 6; ++round) {
        host.reset();
        sleep_for(1ms * world.random(200));
        host = durable_entities::join(store, counters, counter_behavior()).value();
        EXPECT_EQ(code_of(durable_entities::join(store, counters, counter_behavior())),
                  errc::invalid_argument);
        world.eventually([&, goal = count + 3] { return count >= goal; }, "The callers are stuck.",
                         15s);
      }
    });
  });
}

/// What a process's clients remember across its restarts.
struct client_memory {
  std::uint64_t added = 0;
  std::uint64_t cursor = 0;
};

void serve_under_faults(simulation& world, const node_options& options, client_memory& memory) {
  auto running = start_counters(options);
  const auto own = counters[options.name];
  auto reader = running.follow(own, follow{memory.cursor});
  const background_load writes{
    300ms, [&] {
      if (const auto value = running.request(own, add{}, {std::to_string(memory.added)}))
        world.require(*value == ++memory.added, "A request was lost or repeated.");
    }};
  const background_load reads{100ms, [&] {
                                for (const auto& event : reader.next(5s).value_or(follow::reply{}))
                                  world.require(event.first == ++memory.cursor,
                                                "The stream has a gap or a repetition.");
                              }};
  world.wait_for_stop();
  const auto stopped = running.stop(1min);
  world.require(running.has_stopped(),
                "The service doesn't stop: " + to_string(stopped ? error{} : stopped.error()));
}

TEST(embedded, requests_apply_once_and_streams_have_no_gap_under_faults) {
  expect_pass(
    [](simulation& world) {
      const auto memories = std::make_shared<std::map<std::string, client_memory>>();
      for (const auto& name : three_names)
        world.start(name, [&world, memories](const node_options& options) {
          serve_under_faults(world, options, (*memories)[options.name]);
        });
      world.run_with_faults(30s);
      for (const auto& name : three_names)
        world.eventually(
          [&, goal = (*memories)[name].added + 3] { return (*memories)[name].cursor >= goal; },
          "A stream is stuck.");
    },
    2);
}

} // namespace
} // namespace counting
