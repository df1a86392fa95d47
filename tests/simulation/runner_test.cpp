// How a seed fails: reasons, the watchdog, shrinking, the replay check and the report.
#include "tests/simulation/helpers.hpp"
#include "tests/simulation/sockets.hpp"
#include "tests/simulation/user_bugs.hpp"

#include <alloca.h>
#include <poll.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>

#include <csignal>
#include <cstdio>
#include <mutex>
#include <random>

namespace simulation_test {
namespace {

simulation_options with_short_stall_limit() {
  simulation_options options{1};
  options.stall_limit = 500ms;
  return options;
}

/// Fails if the process was started three times, which takes two faults.
void fail_after_two_restarts(simulation& world) {
  int starts = 0;
  world.start("app", [&](const node_options&) {
    ++starts;
    sleep_for(1h);
  });
  world.run_with_faults(2min);
  world.require(starts < 3, "Started " + std::to_string(starts) + " times.");
}

TEST(runner, shrinks_to_the_necessary_faults_and_prints_a_command_that_replays_them) {
  const auto failure = expect_failure(failure_kind::check, "Started 3 times",
                                      fail_after_two_restarts);
  if (std::getenv("QUORATE_SIMULATION_FAULTS") != nullptr) { // This process is the replay.
    std::fputs(to_string(failure).c_str(), stdout);
    return;
  }
  EXPECT_GT(failure.faults_before_shrinking, 8U);
  EXPECT_EQ(failure.faults, 2U);
  EXPECT_EQ(failure.divergence, "");
  ASSERT_THAT(failure.replay_command, HasSubstr("QUORATE_SIMULATION_FAULTS="));
  const auto command = "unset GTEST_TOTAL_SHARDS GTEST_SHARD_INDEX; " + failure.replay_command;
  auto* replay = ::popen(command.c_str(), "r");
  std::string report(65'536, ' ');
  report.resize(std::fread(report.data(), 1, report.size(), replay));
  EXPECT_EQ(::pclose(replay), 0);
  for (const auto& line : failure.timeline)
    EXPECT_THAT(report, HasSubstr(line));
}

TEST(runner, reports_when_a_replay_diverges) {
  for (const bool passes : {true, false}) {
    const auto kind = passes ? failure_kind::divergence : failure_kind::check;
    const auto failure = expect_failure(kind, "", [passes](simulation& world) {
      sleep_for(7500ms);
      world.note(std::to_string(::gettid()));
      world.require(passes, "A check failed.");
    });
    EXPECT_THAT(to_string(failure), HasSubstr("The replay diverged after 7 s"));
  }
}

TEST(runner, reports_assertions_exceptions_and_signals) {
  expect_failure(failure_kind::check, "runner_test.cpp:", in_process([] { EXPECT_EQ(1, 2); }));
  expect_failure(failure_kind::check, "Never.",
                 [](simulation& world) { world.eventually([] { return false; }, "Never."); });
  expect_failure(failure_kind::crash, "app didn't catch an exception: bad",
                 in_process([] { throw std::runtime_error{"bad"}; }));
  expect_failure(failure_kind::crash, "test didn't catch", [](simulation&) { throw 1; });
  expect_failure(failure_kind::crash, "called exit", [](simulation&) { std::exit(0); });
  const auto failure = expect_failure(failure_kind::crash, "app crashed: Aborted", in_process([] {
                                        std::printf("last words");
                                        std::abort();
                                      }));
  EXPECT_EQ(failure.output, "last words");
}

TEST(runner, bounds_the_report_and_keeps_its_faults) {
  const auto failure = expect_failure(failure_kind::check, "End.", [](simulation& world) {
    in_process(::pause)(world);
    world.crash("app", 1s);
    for (int i = 0; i < 3'000; ++i) {
      world.note("two\nlines");
      std::puts(std::string(1'000, 'x').c_str());
    }
    world.require(false, "End.");
  });
  EXPECT_EQ(failure.output.size(), 1U << 20);
  EXPECT_LT(to_string(failure).size(), 30'000U);
  EXPECT_THAT(to_string(failure), HasSubstr("5.000 s  crash app for 1.000 s\n"));
  EXPECT_THAT(to_string(failure), HasSubstr("test: two?lines\n"));
}

TEST(runner, finds_a_lock_order_inversion) {
  expect_failure(failure_kind::hang, "Deadlock", [](simulation&) {
    std::array<std::mutex, 2> locks;
    const auto lock_both = [&locks](int first) {
      for (int i = 0; i < 100; ++i) {
        const std::lock_guard outer{locks[first]};
        const std::lock_guard inner{locks[1 - first]};
      }
    };
    std::array threads{std::thread{lock_both, 0}, std::thread{lock_both, 1}};
    for (auto& each : threads)
      each.join();
  });
}

TEST(runner, ends_an_endless_scenario_or_shutdown) {
  expect_failure(failure_kind::hang, "time_limit", [](simulation&) { sleep_for(1h); });
  expect_failure(failure_kind::hang, "app didn't exit", [](simulation& world) {
    world.start("app", [&](const node_options&) {
      world.wait_for_stop();
      ::pause();
    });
    world.stop("app");
  });
}

TEST(runner, rejects_child_processes) {
  expect_failure(failure_kind::unsupported, "app calls fork", in_process(::fork));
  expect_failure(failure_kind::unsupported, "app calls system",
                 in_process([] { return std::system("true"); }));
  expect_failure(failure_kind::unsupported, "app calls popen",
                 in_process([] { return ::popen("true", "r"); }));
}

TEST(runner, names_the_calls_that_it_cannot_simulate) {
  const auto rejects = [](const std::string& reason, const std::function<void()>& main) {
    expect_failure(failure_kind::unsupported, reason, in_process(main));
  };
  rejects("sendfile", [] { ::sendfile(test_socket{}.fd, 0, nullptr, 1); });
  rejects("dprintf", [] { ::dprintf(test_socket{}.fd, "%d", 1); });
  rejects("kill for another process", [] { ::kill(::getpid() + 1, 0); });
  rejects("execvp", [] { ::execvp("true", std::array<char*, 2>{program_invocation_name}.data()); });
  rejects("timer_create", [] {
    timer_t timer{};
    ::timer_create(CLOCK_MONOTONIC, nullptr, &timer);
  });
  rejects("SO_REUSEPORT", [] {
    const int enabled = 1;
    for (const auto& each : std::array<test_socket, 2>{test_socket{}, test_socket{}}) {
      ::setsockopt(each.fd, SOL_SOCKET, SO_REUSEPORT, &enabled, sizeof enabled);
      each.listen("127.0.0.1", 80);
    }
  });
}

TEST(runner, concurrent_seeds_have_the_same_results_in_the_same_order) {
  const auto scenario = [](simulation& world) {
    world.note(std::to_string(test_socket{}.fd));
    in_process(::pause)(world);
    world.run_with_faults(1s * world.random(300));
    world.require(world.random(10) != 0, "One seed in ten fails.");
  };
  simulation_options options{200};
  options.replay_checks = 3;
  options.shrink_runs_max = 0;
  const auto sequential = simulate(options, scenario);
  ASSERT_TRUE(sequential.failure);
  for (const std::size_t jobs : {0, 5}) {
    options.jobs = jobs;
    const auto concurrent = simulate(options, scenario);
    EXPECT_EQ(concurrent.fingerprints, sequential.fingerprints);
    EXPECT_EQ(to_string(concurrent), to_string(sequential));
  }
}

/// Allocates blocks of random sizes, and frees about half of them.
std::vector<std::vector<char>> fragment_heap(unsigned seed) {
  std::minstd_rand random{seed};
  std::vector<std::vector<char>> blocks(2'000);
  for (auto& block : blocks)
    block.reserve(1 + random() % (std::size_t{1} << random() % 19));
  for (auto& block : blocks)
    if (random() % 2 == 0)
      block.shrink_to_fit();
  return blocks;
}

TEST(runner, the_order_of_addresses_is_independent_of_the_parents_heap) {
  const auto scenario = [](simulation& world) {
    auto blocks = fragment_heap(1);
    std::stable_sort(blocks.begin(), blocks.end(),
                     [](const auto& x, const auto& y) { return std::less{}(x.data(), y.data()); });
    for (const auto& block : blocks)
      world.note(std::to_string(block.capacity()));
  };
  const auto expected = simulate({1}, scenario);
  ASSERT_FALSE(expected.failure) << to_string(expected);
  for (const unsigned seed : {2U, 3U, 4U}) {
    const auto blocks = fragment_heap(seed);
    EXPECT_EQ(simulate({1}, scenario).fingerprints, expected.fingerprints) << seed;
  }
}

TEST(runner, thread_ids_are_independent_of_the_parents_mappings) {
  const auto scenario = [](simulation& world) {
    for (int i = 0; i < 3; ++i)
      std::thread{[&world] { world.note(std::to_string(::pthread_self())); }}.join();
  };
  const auto expected = simulate({1}, scenario);
  ASSERT_FALSE(expected.failure) << to_string(expected);
  constexpr std::size_t size = 64 << 20;
  auto* mapping = ::mmap(nullptr, size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(mapping, MAP_FAILED);
  EXPECT_EQ(simulate({1}, scenario).fingerprints, expected.fingerprints);
  ::munmap(mapping, size);
}

/// Writes to each page of 24 MiB of stack, from the top down, in a thread with `stack_bytes`.
scenario_function use_large_frame(std::size_t stack_bytes) {
  return in_process([stack_bytes] {
    const auto touch_pages = [](void*) -> void* {
      constexpr std::size_t frame_bytes = 24 << 20;
      auto* frame = static_cast<volatile char*>(alloca(frame_bytes));
      for (auto end = frame_bytes; end != 0; end -= 4'096)
        frame[end - 1] = 0;
      return nullptr;
    };
    pthread_attr_t attributes;
    ::pthread_attr_init(&attributes);
    ::pthread_attr_setstacksize(&attributes, stack_bytes);
    pthread_t handle{};
    ASSERT_EQ(::pthread_create(&handle, &attributes, touch_pages, nullptr), 0);
    ::pthread_join(handle, nullptr);
    ::pthread_attr_destroy(&attributes);
  });
}

TEST(runner, a_thread_has_its_requested_stack_and_crashes_beyond_it) {
  expect_pass(use_large_frame(25 << 20));
  expect_failure(failure_kind::crash, "Segmentation fault", use_large_frame(23 << 20));
}

TEST(runner, runs_as_many_seeds_at_a_time_as_it_has_jobs) {
  auto* memory = ::mmap(nullptr, sizeof(int), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
                        -1, 0);
  auto* started = new (memory) std::atomic<int>{0};
  simulation_options options{3};
  options.replay_checks = 0;
  ::setenv("QUORATE_SIMULATION_JOBS", "3", 1);
  EXPECT_TRUE(passes_simulation(options, [started](simulation&) {
    for (++*started; *started < 3;) {} // The watchdog ends a seed that runs alone.
  }));
  ::setenv("QUORATE_SIMULATION_JOBS", "0", 1);
  expect_failure(failure_kind::usage, "'all', or a number", [](simulation&) {});
  ::unsetenv("QUORATE_SIMULATION_JOBS");
  ::munmap(memory, sizeof(int));
}

TEST(runner, rejects_outside_sockets_without_using_them) {
  const test_socket listener;
  const test_socket inherited;
  const auto port = listener.listen("127.0.0.1");
  pollfd pending{listener.fd, POLLIN, 0};
  expect_failure(failure_kind::unsupported, "app connects to 127.0.0.1:" + std::to_string(port),
                 in_process([&] { test_socket{}.connect("localhost", port); }));
  expect_failure(failure_kind::unsupported, "a socket from outside",
                 in_process([&] { inherited.connect("127.0.0.1", port); }));
  expect_failure(failure_kind::unsupported, "polls a real file",
                 in_process([&] { ::poll(&pending, 1, -1); }));
  EXPECT_EQ(::poll(&pending, 1, 0), 0);
}

TEST(runner, names_a_static_mutex_that_a_crashed_process_holds) {
  expect_failure(failure_kind::unsupported, "app held when it died", [](simulation& world) {
    in_process([] {
      static std::mutex shared;
      const std::lock_guard guard{shared};
      ::pause();
    })(world);
    world.crash("app", 1s);
    sleep_for(2s);
  });
}

TEST(runner, rejects_invalid_arguments) {
  const auto rejects = [](const std::string& reason, const scenario_function& scenario) {
    expect_failure(failure_kind::usage, reason, scenario);
  };
  const scenario_function nothing = [](simulation&) {};
  rejects("No process named 'n9'", [](simulation& world) { world.crash("n9", 1s); });
  rejects("'a b' is invalid", [](simulation& world) { world.start_node("a b"); });
  rejects("at least one process", [](simulation& world) { world.partition({}, 1s); });
  rejects("needs a started process", [](simulation& world) { world.run_with_faults(1s); });
  rejects("positive bound", [](simulation& world) { world.random(0); });
  rejects("25 years", [](simulation& world) { world.step_wall_clock(permanently); });
  rejects("nested", [&](simulation&) { expect_pass(nothing); });
  rejects("the test's client",
          [](simulation& world) { in_process([&] { world.client(); })(world); });
  rejects("already started", [](simulation& world) {
    world.start_node("n1");
    world.start_node("n1");
  });
  expect_failure(failure_kind::usage, "at least 1", nothing, {0});
  for (const auto* seeds : {"x", "5-1", "1-", "-1", "1-2-3", "99999999999999999999"}) {
    ::setenv("QUORATE_SIMULATION_SEEDS", seeds, 1);
    rejects("a range such as", nothing);
  }
  ::setenv("QUORATE_SIMULATION_SEEDS", "4-6", 1);
  EXPECT_EQ(simulate({}, nothing).fingerprints.size(), 3U);
  ::unsetenv("QUORATE_SIMULATION_SEEDS");
}

TEST(watchdog, ends_a_spinning_thread) {
  const auto spin = [] {
    for (std::atomic<bool> is_set{false}; !is_set;) {}
  };
  expect_failure(failure_kind::stall, "app is spinning", in_process(spin),
                 with_short_stall_limit());
}

TEST(watchdog, ends_a_thread_that_blocks_in_the_real_kernel) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::pipe(ends.data()), 0);
  const test_socket reader{ends[0]};
  const test_socket writer{ends[1]};
  expect_failure(failure_kind::stall, "app was blocked", in_process([&] { reader.read_byte(); }),
                 with_short_stall_limit());
}

TEST(watchdog, ends_a_seed_at_its_cpu_limit) {
  simulation_options options;
  options.cpu_limit = 200ms;
  const auto poll_clock = [](simulation&) {
    while (std::time(nullptr) != 0) {}
  };
  expect_failure(failure_kind::stall, "cpu_limit", poll_clock, options);
}

TEST(watchdog, tolerates_a_child_that_gets_no_cpu) {
  auto options = with_short_stall_limit();
  options.replay_checks = 0;
  ASSERT_NE(std::signal(SIGCONT, [](int) {}), SIG_ERR); // An ignored timer wouldn't repeat.
  EXPECT_TRUE(passes_simulation(options, [](simulation&) {
    sigevent resume{}; // These raw system calls are real.
    resume.sigev_notify = SIGEV_SIGNAL;
    resume.sigev_signo = SIGCONT;
    int timer = 0;
    const itimerspec every_two_seconds{{2, 0}, {2, 0}};
    ASSERT_EQ(::syscall(SYS_timer_create, CLOCK_MONOTONIC, &resume, &timer), 0);
    ASSERT_EQ(::syscall(SYS_timer_settime, timer, 0, &every_two_seconds, nullptr), 0);
    ASSERT_EQ(::syscall(SYS_tkill, ::gettid(), SIGSTOP), 0);
  }));
}

/// Every change to quorate reshuffles the seeds, so this test allows more than the 20 seeds that
/// scripts/simulation-targets does.
TEST(user_bugs, are_found) {
  simulation_options options{100};
  options.replay_checks = options.shrink_runs_max = 0;
  for (const auto& bug : user_bugs())
    EXPECT_EQ(
      expect_failure(failure_kind::check, bug.symptom, bug.scenario(false), options).divergence,
      "");
}

TEST(user_bugs, are_gone_after_their_correction) {
  for (const auto& bug : user_bugs())
    expect_pass(bug.scenario(true));
}

} // namespace
} // namespace simulation_test
