// Tests what the callers of a durable service notice of each event, in virtual time. Each seed
// chooses the layout and the victim.
#include "tests/simulation/loaded_service.hpp"

namespace simulation_test {
namespace {

bool reports(loaded_service& service, health_check check) {
  return service.health().problem_counts.at(static_cast<std::size_t>(check)) > 0;
}

void rolling_restart(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  for (const auto& name : service.processes()) {
    EXPECT_EQ(world.stop(name), 0);
    service.start(name);
    sleep_for(2s);
  }
  service.finish({1s, false});
}

void scaling(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  const auto tokens = service.tokens();
  service.start("added");
  service.await_ready("added");
  sleep_for(2s);
  EXPECT_NE(service.tokens(), tokens);
  EXPECT_EQ(world.stop(random_name(world, service.hosts())), 0);
  service.finish({1s, false});
}

void killed_process(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  const auto victim = random_name(world, service.processes());
  const std::chrono::milliseconds downtime{1 + world.random(1'000)};
  world.crash(victim, world.random(3) == 0 ? permanently : downtime);
  sleep_for(5s);
  service.finish({1s, true, victim});
}

void silent_process(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  const auto victim = random_name(world, service.processes());
  if (world.random(2) == 0)
    world.pause(victim, 6s);
  else
    world.power_off({victim}, 6s);
  sleep_for(10s);
  service.finish({4s, true, victim});
}

void silent_follower(simulation& world) {
  loaded_service service{world, 3};
  const auto tokens = service.tokens();
  world.power_off({random_name(world, three_names, world.leader())}, permanently);
  sleep_for(8s);
  EXPECT_EQ(service.tokens(), tokens);
  service.finish({2s, false});
}

void cut_between_hosts(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  const auto first = random_name(world, service.hosts());
  world.cut_link(first, random_name(world, service.hosts(), first), 10s);
  sleep_for(9s);
  EXPECT_TRUE(reports(service, health_check::unreachable_owners));
  world.eventually([&] { return service.health().is_healthy(); }, "The problem stays.", 20s);
  service.finish({5s});
}

void cut_from_leader(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  const auto leader = world.leader();
  world.cut_link(leader, random_name(world, service.hosts(), leader), 12s);
  sleep_for(14s);
  service.finish({5s});
}

void all_killed(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  for (const auto& name : world.random(2) == 0 ? service.processes() : service.hosts())
    world.crash(name, 500ms);
  sleep_for(500ms);
  world.client().put("store", "serves").value();
  const auto store_serves = world.elapsed();
  service.await_all_keys();
  EXPECT_LE((world.elapsed() - store_serves).count(), 1'000);
  service.finish();
}

void brief_pauses(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  const auto tokens = service.tokens();
  for (int round = 0; round < 3; ++round, sleep_for(2500ms))
    world.pause(random_name(world, service.processes()), 1ms * (900 + world.random(900)));
  EXPECT_EQ(service.tokens(), tokens);
  service.finish({3s, false});
}

void random_faults(simulation& world) {
  loaded_service service{world, random_worker_count(world)};
  fault_options faults;
  faults.duration_max = 25s;
  world.run_with_faults(15s, faults);
  service.finish();
}

TEST(availability, a_rolling_restart_fails_no_request) {
  expect_pass(rolling_restart);
}

TEST(availability, scaling_out_and_in_fails_no_request) {
  expect_pass(scaling);
}

TEST(availability, a_killed_process_costs_one_second) {
  expect_pass(killed_process, 2);
}

TEST(availability, a_frozen_or_powered_off_process_costs_four_seconds) {
  expect_pass(silent_process, 2);
}

TEST(availability, workers_avoid_a_powered_off_follower) {
  expect_pass(silent_follower);
}

TEST(availability, calls_across_a_cut_link_are_relayed_and_reported) {
  expect_pass(cut_between_hosts);
}

TEST(availability, a_host_that_is_cut_off_from_the_leader_fails_no_keyed_request) {
  expect_pass(cut_from_leader);
}

TEST(availability, entities_serve_one_second_after_a_restarted_store) {
  expect_pass(all_killed);
}

TEST(availability, brief_pauses_move_no_shard) {
  expect_pass(brief_pauses);
}

TEST(availability, one_of_two_separated_hosts_serves_and_the_other_is_unready) {
  expect_pass([](simulation& world) {
    loaded_service service{world, 2};
    world.cut_link("w1", "w2", 8s);
    sleep_for(5s);
    EXPECT_TRUE(loaded_service::is_ready("w1"));
    EXPECT_FALSE(loaded_service::is_ready("w2"));
    service.await_ready("w2");
    service.finish({5s, true, "w2"});
  });
}

TEST(availability, a_new_host_that_no_peer_reaches_gets_no_shard) {
  expect_pass([](simulation& world) {
    loaded_service service{world, 2};
    const auto tokens = service.tokens();
    service.start("w3");
    for (const auto* peer : {"w1", "w2"})
      world.cut_link("w3", peer, 7s);
    sleep_for(6s);
    EXPECT_EQ(service.tokens(), tokens);
    EXPECT_FALSE(loaded_service::is_ready("w3"));
    service.finish({1s, false, "w3"});
  });
}

TEST(availability, the_last_process_stops_without_waiting_for_a_quorum) {
  expect_pass([](simulation& world) {
    loaded_service service{world, 0};
    service.finish();
    for (const auto& name : three_names) {
      const auto started = world.elapsed();
      EXPECT_EQ(world.stop(name), 0);
      EXPECT_LE((world.elapsed() - started).count(), 6'000) << name;
    }
  });
}

TEST(any_event, stays_within_its_bounds) {
  expect_pass([](simulation& world) {
    constexpr std::array events{rolling_restart, scaling,           killed_process,  silent_process,
                                silent_follower, cut_between_hosts, cut_from_leader, all_killed,
                                brief_pauses,    random_faults};
    events.at(world.random(events.size()))(world);
  });
}

} // namespace
} // namespace simulation_test
