// Tests what callers notice while a fault lasts: overload, a faulty disk, or a hung handler.
#include "tests/simulation/loaded_service.hpp"
#include "tests/simulation/overloaded_service.hpp"

#include <future>

namespace simulation_test {
namespace {

// -- overload -------------------------------------------------------------------------------------

/// Offers 2 or 5 times the capacity for a minute, and returns the number of successes.
int overload(simulation& world, overloaded_service& service, int capacity,
             const std::function<std::string()>& next_key, std::chrono::milliseconds handler_time) {
  const background_load other_set{
    1s, [&] {
      const auto probe = service.send({"quiet/" + std::to_string(world.random(10))});
      world.require(probe.status == 200 && probe.latency() < 500ms, "Another set is affected.");
    }};
  const auto keyed_halves = world.random(3);
  const auto end = world.elapsed() + 60s;
  const auto outcomes = service.offer(capacity * (world.random(2) == 0 ? 2 : 5), 60s, [&] {
    return service.send({"busy/" + next_key(), handler_time, world.random(2) < keyed_halves});
  });
  const auto count = [&](auto holds) {
    return static_cast<int>(std::count_if(outcomes.begin(), outcomes.end(), holds));
  };
  const int failed = count([](const auto& x) { return x.status != 200; });
  EXPECT_GE(count([end](const auto& x) { return x.status == 200 && x.ended <= end; }),
            0.9 * 60 * capacity);
  EXPECT_GE(count([](const auto& x) { return x.is_refused; }), 0.99 * failed);
  EXPECT_GE(count([](const auto& x) { return x.is_refused && x.latency() < 100ms; }),
            0.75 * failed);
  return static_cast<int>(outcomes.size()) - failed;
}

void overloaded_key(simulation& world) {
  overloaded_service service{world};
  const int successes = overload(
    world, service, 5, [] { return "hot/1"; }, 200ms);
  EXPECT_EQ(service.send({"busy/hot/1"}).count, successes + 1) << "Failures have had an effect.";
  const auto problem = service.problem(health_check::overloaded_entities).value();
  EXPECT_EQ(problem.key, "hot/1");
  EXPECT_THAT(problem.message, HasSubstr("'work'"));
  world.eventually([&] { return !service.problem(problem.check); }, "The problem stays.", 15s);
}

void overloaded_set(simulation& world) {
  shards_options options;
  options.handler_threads_max = 1;
  overloaded_service service{world, options};
  overload(
    world, service, 6, [&] { return std::to_string(world.random(100'000)); }, 500ms);
}

void retry_storm(simulation& world) {
  overloaded_service service{world};
  const auto stall_end = world.elapsed() + 4s;
  auto stall = std::async(std::launch::async, [&] { service.send({"busy/hot", 4s}); });
  const auto outcomes = service.offer(5, 25s, [&] {
    overloaded_service::outcome last;
    for (int attempt = 0; attempt < 3 && last.status != 200; ++attempt)
      last = service.send({"busy/hot", 100ms, false, 2s});
    return last;
  });
  stall.get();
  for (const auto& each : outcomes)
    world.require(each.started < stall_end + 15s || (each.status == 200 && each.latency() < 1s),
                  "The service hasn't recovered.");
}

void hung_handler(simulation& world) {
  shards_options options;
  options.count = 1;
  overloaded_service service{world, options};
  const auto owner = list_shards(world.client(), "busy").value().at(0).shards.at(0).holder;
  const auto other = random_name(world, three_names, owner);
  service.send({"busy/hung", 1h, world.random(2) == 0, 3s, other});
  const background_load other_keys{
    200ms, [&] {
      const auto probe = service.send(
        {world.random(2) == 0 ? "busy/other" : "quiet/" + std::to_string(world.random(10)),
         {},
         false,
         12s,
         other});
      world.require(probe.status == 200 && probe.latency() < 1500ms, "Another key is affected.");
    }};
  if (world.random(2) == 0) {
    EXPECT_TRUE(service.send({"busy/hung"}).is_refused);
    sleep_for(21s);
    EXPECT_EQ(service.problem(health_check::hung_handlers).value().key, "hung");
  }
  const auto started = world.elapsed();
  auto exit_code = std::async(std::launch::async, [&] { return world.stop(owner); });
  sleep_for(8s);
  EXPECT_FALSE(service.problem(health_check::hung_handlers)) << "The host has left the set.";
  EXPECT_EQ(exit_code.get(), 1);
  EXPECT_LE(world.elapsed() - started, 45s);
}

void long_job(simulation& world) {
  overloaded_service service{world};
  service.start_job_at_each_host(60s, 0s);
  EXPECT_EQ(world.stop(random_name(world, three_names)), 0);
  EXPECT_GE(world.elapsed(), 60s);
}

void hung_job(simulation& world) {
  overloaded_service service{world};
  service.start_job_at_each_host(1h, 5s);
  EXPECT_EQ(world.stop(random_name(world, three_names)), 1);
  EXPECT_LE(world.elapsed(), 60s);
}

// -- disks ----------------------------------------------------------------------------------------

void hung_disk(simulation& world) {
  const int worker_count = random_worker_count(world);
  loaded_service service{world, worker_count};
  service.start_orders();
  world.slow_disk(random_name(world, three_names), permanently, permanently);
  sleep_for(6s);
  const auto settled = world.elapsed();
  for (const auto& name : service.hosts()) {
    if (worker_count > 0) {
      EXPECT_EQ(world.stop(name), 0);
      service.start(name);
    }
    sleep_for(2s);
  }
  EXPECT_LE(service.median_latency(settled, true), 500ms);
  service.finish({5s, false});
}

void full_disk(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  service.start_orders();
  for (const auto& name : service.hosts())
    service.await_ready(name);
  const auto full = random_name(world, three_names);
  world.fill_disk(full, permanently);
  sleep_for(8s);
  const auto settled = world.elapsed();
  sleep_for(6s);
  for (const auto& name : service.hosts())
    EXPECT_EQ(loaded_service::is_ready(name), name != full) << name;
  EXPECT_LE(service.median_latency(settled, true), 500ms);
  service.finish({8s, false});
}

void one_slow_disk(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  service.start_orders();
  sleep_for(2s);
  const auto request_latency = service.median_latency({}, false);
  const auto order_latency = service.median_latency({}, true);
  world.slow_disk(random_name(world, three_names), 700ms, permanently);
  sleep_for(20s);
  const auto settled = world.elapsed();
  sleep_for(4s);
  EXPECT_LE(service.median_latency(settled, false), 3 * request_latency);
  EXPECT_LE(service.median_latency(settled, true), 3 * order_latency);
  service.finish({20s, false});
}

void all_disks_slow(simulation& world) {
  loaded_service service{world, 0};
  const auto leader = world.leader();
  const auto tokens = service.tokens();
  for (const auto& name : three_names)
    world.slow_disk(name, 1ms * (500 + world.random(400)), permanently);
  for (int second = 0; second < 40; ++second, sleep_for(1s)) {
    EXPECT_EQ(world.leader(), leader);
    for (const auto& name : three_names)
      EXPECT_TRUE(loaded_service::is_ready(name)) << name;
  }
  EXPECT_EQ(service.tokens(), tokens);
  service.finish({10s, false});
}

TEST(lasting_faults, an_overloaded_key_keeps_its_capacity_and_is_named) {
  expect_pass(overloaded_key);
}

TEST(lasting_faults, a_set_without_free_threads_keeps_its_capacity) {
  expect_pass(overloaded_set);
}

TEST(lasting_faults, impatient_callers_recover_from_a_stall) {
  expect_pass(retry_storm);
}

TEST(lasting_faults, a_hung_handler_prevents_neither_the_hand_off_nor_the_exit) {
  expect_pass(hung_handler);
}

TEST(lasting_faults, a_job_delays_the_exit_until_it_finishes_or_times_out) {
  expect_pass(long_job);
  expect_pass(hung_job);
}

TEST(lasting_faults, a_hung_disk_costs_one_pause) {
  expect_pass(hung_disk);
}

TEST(lasting_faults, a_full_disk_costs_one_pause) {
  expect_pass(full_disk);
}

TEST(lasting_faults, one_slow_disk_is_avoided) {
  expect_pass(one_slow_disk);
}

TEST(lasting_faults, nothing_moves_if_all_disks_are_slow) {
  expect_pass(all_disks_slow);
}

TEST(any_lasting_fault, stays_within_its_bounds) {
  expect_pass([](simulation& world) {
    constexpr std::array faults{overloaded_key, overloaded_set, retry_storm, hung_handler,
                                long_job,       hung_job,       hung_disk,   full_disk,
                                one_slow_disk,  all_disks_slow};
    faults.at(world.random(faults.size()))(world);
  });
}

} // namespace
} // namespace simulation_test
