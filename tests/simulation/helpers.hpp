// Shared by the tests of this folder.
#pragma once

#include <gmock/gmock.h>
#include <quorate/quorate.hpp>
#include <quorate/testing/simulation_gtest.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <vector>

namespace simulation_test {

using namespace quorate;
using namespace quorate::testing;
using namespace std::chrono_literals;
using std::this_thread::sleep_for;
using ::testing::HasSubstr;

using scenario_function = std::function<void(simulation&)>;

inline const std::vector<std::string> three_names{"n1", "n2", "n3"};
inline constexpr auto permanently = std::chrono::milliseconds::max();

/// Runs the seeds, and replays the first.
inline void expect_pass(const scenario_function& scenario, std::uint64_t seeds = 1) {
  EXPECT_TRUE(passes_simulation({seeds}, scenario));
}

inline failed_seed expect_failure(failure_kind kind, const std::string& reason,
                                  const scenario_function& scenario,
                                  const simulation_options& options = {}) {
  auto failure = simulate(options, scenario).failure.value_or(failed_seed{});
  EXPECT_EQ(failure.kind, kind) << to_string(failure);
  EXPECT_THAT(failure.reason, HasSubstr(reason));
  return failure;
}

/// Returns a scenario that runs `main` in the process `app` for five seconds.
inline scenario_function in_process(const std::function<void()>& main) {
  return [main](simulation& world) {
    world.start("app", [main](const node_options&) { main(); });
    sleep_for(5s);
  };
}

inline int count_lines(const failed_seed& failure, const std::string& text) {
  return std::count_if(failure.timeline.begin(), failure.timeline.end(),
                       [&](const std::string& x) { return x.find(text) != std::string::npos; });
}

/// Runs a check on Linux too, which shows that the simulated kernel agrees with Linux.
inline void expect_real_and_simulated(const std::function<void()>& check) {
  check();
  expect_pass([&](simulation&) { check(); }, 5);
}

inline void start_three_nodes(simulation& world) {
  for (const auto& name : three_names)
    world.start_node(name);
}

/// Repeats a step on its own thread, until it is destroyed.
class background_load {
public:
  background_load(std::chrono::milliseconds interval, const std::function<void()>& step)
    : thread_([this, interval, step] {
        for (; !is_stopping_; sleep_for(interval))
          step();
      }) {
    // nop
  }
  ~background_load() {
    is_stopping_ = true;
    thread_.join();
  }

private:
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

/// Runs `work` with a client of the process's own node, or of the cluster if `is_remote`.
inline void with_client(simulation& world, const node_options& options, bool is_remote,
                        const std::function<void(client)>& work) {
  if (is_remote) {
    remote_options remote{world.addresses()};
    remote.work_name = options.name;
    remote.work_lease = options.work_lease;
    auto cluster = remote_cluster::connect(remote).value();
    return work(cluster.client());
  }
  auto started = node::start(options).value();
  work(started.client());
  static_cast<void>(started.stop()); // Fails without a quorum.
}

} // namespace simulation_test
