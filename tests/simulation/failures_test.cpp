// The failures of a process: when they fail the seed, and when they are legal.
#include "tests/simulation/helpers.hpp"

#include <quorate/storage.hpp>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <shared_mutex>

namespace simulation_test {
namespace {

void start_exiting_process(simulation& world, const std::function<bool()>& should_exit) {
  world.start("app", [should_exit](int, char**) {
    while (!should_exit())
      sleep_for(100ms);
    return 3;
  });
}

void lock_in_both_orders() {
  std::mutex first;
  std::mutex second;
  const auto lock_both = [](std::mutex* x, std::mutex* y) {
    const std::lock_guard outer{*x};
    sleep_for(10ms);
    const std::lock_guard inner{*y};
  };
  std::thread other{lock_both, &first, &second};
  lock_both(&second, &first);
  other.join();
}

class unwritable_store final : public storage::store {
public:
  result<storage::recovered> load() override {
    return storage::recovered{};
  }
  result<void> write(storage::write_batch) override {
    return make_error(errc::storage_failed, "The disk is broken.");
  }
  result<storage::write_sequence> sync() override {
    return storage::write_sequence{};
  }
};

void write_to_null() {
  volatile int* volatile nowhere = nullptr;
  *nowhere = 1;
}

TEST(failures, a_program_that_rejects_its_options_fails_every_kind_of_scenario) {
  const std::vector<scenario_function> endings{
    [](simulation&) { sleep_for(500ms); }, [](simulation&) { sleep_for(5min); },
    [](simulation& world) { world.run_with_faults(60s); },
    [](simulation& world) {
      sleep_for(500ms);
      world.partition({"n1"}, permanently);
      sleep_for(1min);
    }};
  for (const auto& ending : endings) {
    const auto failure = expect_failure(failure_kind::exit, "n1 exited with code 2",
                                        [&](simulation& world) {
                                          world.start("n1", [](int, char**) {
                                            std::puts("unknown option");
                                            return 2;
                                          });
                                          ending(world);
                                        });
    EXPECT_EQ(failure.faults, 0U);
    EXPECT_THAT(failure.output, HasSubstr("unknown option"));
  }
}

TEST(failures, an_error_exit_without_a_fault_fails_unless_it_is_allowed) {
  const scenario_function exit_once = [](simulation& world) {
    bool has_exited = false;
    start_exiting_process(
      world, [&] { return world.elapsed() > 1min && !std::exchange(has_exited, true); });
    sleep_for(2min);
  };
  expect_failure(failure_kind::exit, "app exited with code 3", exit_once);
  const auto outcome = simulate({2}, [&](simulation& world) {
    world.allow(process_failure::exit, "app");
    exit_once(world);
  });
  EXPECT_EQ(to_string(outcome),
            "Seeds passed: 2. Virtual time: 240 s. Faults: 0. Unrequested exits: 2.\n");
}

TEST(failures, a_process_may_exit_under_a_fault_but_must_recover) {
  const auto exit_after_pause = [](simulation& world, std::chrono::seconds until) {
    start_exiting_process(world, [&] { return world.elapsed() > 61s && world.elapsed() < until; });
    sleep_for(1min);
    world.pause("app", 10s);
    sleep_for(2min);
  };
  expect_pass([&](simulation& world) { exit_after_pause(world, 90s); });
  expect_failure(failure_kind::exit, "no fault in the last 30 s",
                 [&](simulation& world) { exit_after_pause(world, 1h); });
}

TEST(failures, random_faults_end_only_when_the_processes_have_recovered) {
  const auto exit_after_first_crash = [](simulation& world, int failing_starts) {
    int starts = 0;
    world.start("app", [&](int, char**) {
      ++starts;
      if (starts == 1 || starts > 1 + failing_starts)
        world.wait_for_stop();
      return 1;
    });
    world.run_with_faults(5s, {{fault_kind::crash}, {}, 1s, 1s});
    EXPECT_GT(starts, 1 + failing_starts);
  };
  expect_pass([&](simulation& world) { exit_after_first_crash(world, 20); }, 5);
  expect_failure(failure_kind::exit, "app exited with code 1",
                 [&](simulation& world) { exit_after_first_crash(world, 1'000); });
}

TEST(failures, faults_do_not_excuse_a_timeout_at_every_start) {
  expect_failure(failure_kind::exit, "app exited with code 1",
                 [](simulation& world) {
                   world.start("app", [](int, char**) {
                     sleep_for(25s);
                     return 1;
                   });
                   world.run_with_faults(60s, {{fault_kind::partition}});
                 },
                 {1});
}

TEST(failures, processes_may_keep_returning_unless_all_initial_nodes_do) {
  const auto keep_returning = [](simulation& world, const std::vector<std::string>& names) {
    for (const auto& name : names)
      world.start(name, [](const node_options&) {});
    world.run_with_faults(1min);
  };
  expect_pass([&](simulation& world) { keep_returning(world, {"batch", "n1"}); });
  expect_failure(failure_kind::exit, "n1 exited with code 0",
                 [&](simulation& world) { keep_returning(world, three_names); });
}

TEST(failures, a_crash_reporter_hides_no_crash) {
  const auto failure = expect_failure(
    failure_kind::crash, "app crashed: Segmentation fault", in_process([] {
      ASSERT_NE(std::signal(SIGSEGV, [](int) { ::_exit(0); }), SIG_ERR);
      write_to_null();
    }));
  EXPECT_THAT(to_string(failure), HasSubstr("Backtrace:\n"));
  EXPECT_GT(failure.backtrace.size(), 2U);
  expect_failure(failure_kind::crash, "app crashed: Aborted", in_process([] {
                   ASSERT_NE(std::signal(SIGABRT, [](int) {}), SIG_ERR);
                   std::abort();
                 }));
  expect_failure(failure_kind::crash, "app didn't catch an exception: bad", in_process([] {
                   std::set_terminate([] { std::_Exit(0); });
                   throw std::runtime_error{"bad"};
                 }));
}

TEST(failures, a_crash_inside_the_allocator_is_reported_as_a_crash) {
  expect_failure(failure_kind::crash, "app crashed: Aborted", in_process([] {
                   void* volatile block = std::malloc(10'000);
                   [[maybe_unused]] void* volatile neighbour = std::malloc(10'000);
                   std::free(block);
                   std::free(block);
                 }));
}

TEST(failures, an_allowed_crash_restarts_the_process) {
  const std::vector<std::function<void()>> crashes{write_to_null, std::abort,
                                                   [] { throw std::runtime_error{"bad"}; }};
  for (const auto& crash : crashes)
    expect_pass([&](simulation& world) {
      int starts = 0;
      world.allow(process_failure::crash, "app");
      in_process([&] {
        if (++starts < 3)
          crash();
        world.wait_for_stop();
      })(world);
      EXPECT_EQ(starts, 3);
    });
}

TEST(failures, a_halted_node_fails_the_seed_although_the_service_handles_its_notices) {
  const scenario_function break_disk = [](simulation& world) {
    world.start_node("n1");
    world.start_node("n2");
    world.start("n3", [&](node_options options) {
      options.data_dir.clear();
      options.storage = std::make_shared<unwritable_store>();
      options.on_notice = [](const notice&) {};
      const auto started = node::start(options);
      world.wait_for_stop();
    });
    sleep_for(5s);
  };
  expect_failure(failure_kind::halt, "The disk is broken.", break_disk);
  expect_pass([&](simulation& world) {
    world.allow(process_failure::halt, "n3");
    break_disk(world);
  });
}

TEST(failures, a_timer_hides_no_deadlock) {
  const auto join_under_lock = [] {
    std::mutex mutex;
    const std::lock_guard guard{mutex};
    std::thread{[&] { const std::lock_guard inner{mutex}; }}.join();
  };
  const auto upgrade_read_lock = [] {
    std::shared_mutex mutex;
    const std::shared_lock reading{mutex};
    const std::lock_guard writing{mutex};
  };
  const auto exit_under_lock = [] {
    std::mutex mutex;
    std::thread{[&] { mutex.lock(); }}.join();
    mutex.lock();
  };
  for (const auto& deadlock : std::vector<std::function<void()>>{
         lock_in_both_orders, join_under_lock, upgrade_read_lock, exit_under_lock})
    expect_failure(failure_kind::hang, "Deadlock in process app", in_process(deadlock));
  expect_pass([](simulation& world) {
    world.allow(process_failure::deadlock, "app");
    in_process(lock_in_both_orders)(world);
  });
}

TEST(failures, a_cycle_with_a_timeout_is_no_deadlock) {
  expect_pass(in_process([] {
    std::timed_mutex mutex;
    const std::lock_guard guard{mutex};
    std::thread{[&] { EXPECT_FALSE(mutex.try_lock_for(1s)); }}.join();
  }));
}

} // namespace
} // namespace simulation_test
