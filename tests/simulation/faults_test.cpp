// The effect of each kind of fault.
#include "tests/simulation/helpers.hpp"
#include "tests/simulation/sockets.hpp"

#include <sys/mman.h>

namespace simulation_test {
namespace {

constexpr int listener_port = 9'000;

void start_listener(simulation& world, const std::string& name) {
  world.start(name, [](const node_options& options) {
    const test_socket listener;
    listener.listen(options.name, listener_port);
    for (;;)
      ::accept(listener.fd, nullptr, nullptr);
  });
}

TEST(faults, a_pause_suspends_threads_while_their_clock_runs) {
  expect_pass([](simulation& world) {
    std::vector<long> ticks;
    world.start("app", [&](const node_options&) {
      for (;; sleep_for(1s))
        ticks.push_back(world.elapsed() / 1s);
    });
    sleep_for(1500ms);
    world.pause("app", 5s);
    world.pause("app", 1s);
    sleep_for(6500ms);
    EXPECT_EQ(ticks, (std::vector<long>{0, 1, 6, 7}));
  });
}

TEST(faults, network_faults_delay_only_the_separated_processes) {
  expect_pass([](simulation& world) {
    std::vector<long> connected;
    for (const auto& name : three_names)
      start_listener(world, name);
    world.start("app", [&](const node_options&) {
      sleep_for(1s);
      for (const auto& name : three_names) {
        EXPECT_EQ(test_socket{}.connect(name, listener_port), 0);
        connected.push_back(world.elapsed() / 10s);
      }
      ::pause();
    });
    world.partition({"app", "n1"}, 10s);
    world.cut_link("n3", "app", 20s);
    EXPECT_EQ(test_socket{}.connect("n1", listener_port), 0);
    EXPECT_LT(world.elapsed(), 1s);
    sleep_for(30s);
    EXPECT_EQ(connected, (std::vector<long>{0, 1, 2}));
  });
}

TEST(faults, a_crash_closes_connections_and_a_power_failure_is_silent) {
  expect_pass([](simulation& world) {
    start_listener(world, "n1");
    start_listener(world, "n2");
    const test_socket first;
    const test_socket second;
    ASSERT_EQ(first.connect("n1", listener_port) + second.connect("n2", listener_port), 0);
    sleep_for(1s);
    world.crash("n1", permanently);
    world.power_off({"n2"}, 10s);
    EXPECT_EQ(first.read_byte(), 0);
    EXPECT_EQ(test_socket{}.connect("n1", listener_port), ECONNREFUSED);
    EXPECT_LT(world.elapsed(), 2s);
    EXPECT_EQ(second.read_byte(), -ECONNRESET);
    EXPECT_GE(world.elapsed(), 11s);
  });
}

TEST(faults, only_a_graceful_stop_runs_destructors) {
  expect_pass([](simulation& world) {
    std::string history;
    world.start("app", [&](int, char**) {
      const std::shared_ptr<void> cleanup{nullptr, [&](void*) { history += "cleanup "; }};
      history += "start ";
      if (world.elapsed() < 1s)
        std::exit(1);
      world.wait_for_stop();
      return 3;
    });
    sleep_for(2s);
    world.crash("app", 1s);
    sleep_for(2s);
    world.restart("app", 1s);
    sleep_for(2s);
    EXPECT_EQ(world.stop("app"), 3);
    sleep_for(1min);
    EXPECT_EQ(history, "start start start cleanup start cleanup ");
    start_listener(world, "app");
    EXPECT_EQ(world.stop("app"), 143);
  });
}

TEST(faults, a_power_failure_loses_unsynced_writes_but_no_acknowledged_write) {
  const auto failure = expect_failure(failure_kind::check, "End.", [](simulation& world) {
    start_three_nodes(world);
    auto store = world.client();
    for (int round = 0; round < 20; ++round) {
      ASSERT_TRUE(store.put("key", std::to_string(round)));
      [[maybe_unused]] const auto unacknowledged = store.async_put("other", "");
      sleep_for(1ms);
      world.power_off(three_names, 100ms);
      EXPECT_EQ(store.get("key").value()->value, std::to_string(round));
    }
    world.require(false, "End.");
  });
  EXPECT_GT(count_lines(failure, "unsynced write"), 0);
}

TEST(faults, every_second_random_fault_hits_a_write_of_a_chosen_process) {
  simulation_options options;
  options.initial_nodes = {"n1"};
  options.shrink_runs_max = 0;
  const auto scenario = [](simulation& world) {
    world.start_node("n1");
    world.start("app", [&](const node_options& own) {
      with_client(world, own, true, [](client store) {
        for (;; sleep_for(100ms))
          static_cast<void>(store.put("key", ""));
      });
    });
    world.run_with_faults(30s, {{fault_kind::pause, fault_kind::crash}, {"app"}, 1s, 200ms});
    world.require(false, "End.");
  };
  const auto failure = expect_failure(failure_kind::check, "End.", scenario, options);
  EXPECT_GT(failure.faults, 15U);
  EXPECT_NEAR(count_lines(failure, "app's put of key"), failure.faults / 2.0, 0.5);
  EXPECT_EQ(count_lines(failure, "n1 for"), 0);
}

TEST(faults, frequent_writes_do_not_hide_a_rare_write_from_the_random_faults) {
  const auto scenario = [](simulation& world) {
    world.start("n1", [&](const node_options& own) {
      with_client(world, own, false, [](client store) {
        queue mails{store, "mails"};
        for (int step = 0;; ++step, sleep_for(100ms)) {
          const auto id = std::to_string(step);
          static_cast<void>(mails.add(id, ""));
          static_cast<void>(store.put("shop/order/" + id, "", absent));
          static_cast<void>(store.put("shop/log/" + id, ""));
          if (step % 15 == 0)
            static_cast<void>(store.put("shop/total", ""));
        }
      });
    });
    world.run_with_faults(60s, {{fault_kind::pause}, {}, 300ms, 10ms});
    world.require(false, "End.");
  };
  const auto failure = expect_failure(failure_kind::check, "End.", scenario, {1, 1, {"n1"}, 0, 0});
  // One write in 46 is the rare write, and about 100 faults aim at writes.
  EXPECT_GT(count_lines(failure, "put of shop/total"), 15);
  for (const auto* frequent : {"shop/order/", "shop/log/", "jobs/mails/"})
    EXPECT_GT(count_lines(failure, frequent), 0) << frequent;
}

TEST(faults, random_faults_hit_each_kind_of_point_but_not_the_traffic_of_nodes) {
  simulation_options options;
  options.initial_nodes = {"n1"};
  options.shrink_runs_max = 0;
  const auto scenario = [](simulation& world) {
    world.start_node("n1");
    start_listener(world, "database");
    world.start("app", [&](const node_options& own) {
      with_client(world, own, true, [&](const client& store) {
        const auto set = shards::join(store, "set", {}, {1}).value();
        const test_socket file{::memfd_create("file", 0)};
        const test_socket database;
        ASSERT_EQ(database.connect("database", listener_port), 0);
        for (; ::write(database.fd, "x", 1) + ::write(file.fd, "x", 1) == 2; sleep_for(100ms))
          if (!set.owned().empty())
            world.fault_point("upload");
      });
    });
    world.run_with_faults(2min, {{fault_kind::pause}, {"app"}, 500ms, 100ms});
    world.require(false, "End.");
  };
  const auto failure = expect_failure(failure_kind::check, "End.", scenario, options);
  for (const auto* point : {"after app's call of shards::owned", "after app's fault point upload",
                            "app's write to database:9000", "app's write to a file"})
    EXPECT_GT(count_lines(failure, point), 10) << point;
  EXPECT_EQ(count_lines(failure, "7400"), 0);
}

TEST(faults, a_step_of_the_wall_clock_makes_a_delayed_job_due) {
  expect_pass([](simulation& world) {
    start_three_nodes(world);
    bool has_run = false;
    queue jobs{world.client(), "jobs"};
    const auto workers = jobs.work(1, [&](const job&) -> result<std::string> {
      has_run = true;
      return "";
    });
    ASSERT_TRUE(jobs.add("renewal", "", {0, 30 * 24h}));
    sleep_for(5s);
    EXPECT_FALSE(has_run);
    world.step_wall_clock(30 * 24h);
    world.eventually([&] { return has_run; }, "The job doesn't run.");
  });
}

} // namespace
} // namespace simulation_test
