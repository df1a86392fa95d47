// Tests a cluster of three hosts, one of which has a wall clock that is wrong by days.
#include "tests/simulation/helpers.hpp"

#include <quorate/health.hpp>

namespace simulation_test {
namespace {

struct rental {
  int count = 0;
  QUORATE_SCHEMA("rental", 1, count)
};
struct rent {
  using reply = int;
  int step = 1;
  QUORATE_SCHEMA("rent", 1, step)
};

/// Starts hosts whose entities expire a day after their first request.
void start_rental_hosts(simulation& world) {
  durable_behavior<rental> behavior;
  behavior.on<rent>([](auto& self, const rent& request) {
    if (self->count == 0)
      self.erase_after(24h);
    self->count += request.step;
    return self->count;
  });
  for (const auto& name : three_names)
    world.start(name, [&world, behavior](const node_options& options) {
      with_client(world, options, false, [&](const client& store) {
        const auto set = durable_entities::join(store, "rentals", behavior).value();
        world.wait_for_stop();
      });
    });
  sleep_for(10s);
}

void expect_rental_counts(const durable_entities& set, int count) {
  for (int i = 0; i < 30; ++i)
    EXPECT_EQ(set.request(std::to_string(i), rent{}).value(), count) << i;
}

std::vector<std::string> hosts_with_wrong_clocks(simulation& world) {
  std::vector<std::string> out;
  const auto facts = read_application_facts(world.client(), 5s);
  for (const auto& set : facts.durable_sets.items)
    for (const auto& each : set.troubled_entities)
      if (each.check == health_check::wrong_clocks)
        out.push_back(each.process);
  return out;
}

TEST(a_wrong_clock, erases_no_entity_and_is_reported) {
  expect_pass([](simulation& world) {
    world.set_clock_error("n2", -48h); // The expiries that it sets would be overdue elsewhere.
    start_rental_hosts(world);
    const auto set = durable_entities::connect(world.client(), "rentals").value();
    expect_rental_counts(set, 1);
    EXPECT_EQ(hosts_with_wrong_clocks(world), std::vector<std::string>{"n2"});
    world.crash("n2", 5s);
    sleep_for(1s);
    world.set_clock_error("n2", 48h);
    sleep_for(90s);
    expect_rental_counts(set, 2);
    EXPECT_EQ(hosts_with_wrong_clocks(world), std::vector<std::string>{"n2"});
    world.set_clock_error("n2", 0h);
    sleep_for(5s);
    EXPECT_TRUE(hosts_with_wrong_clocks(world).empty());
    world.step_wall_clock(25h);
    sleep_for(40s);
    expect_rental_counts(set, 1);
  });
}

TEST(a_wrong_clock, starts_no_delayed_job_on_any_leader) {
  expect_pass([](simulation& world) {
    start_three_nodes(world);
    bool has_run = false;
    queue jobs{world.client(), "jobs"};
    const auto workers = jobs.work(1, [&](const job&) -> result<std::string> {
      has_run = true;
      return "";
    });
    ASSERT_TRUE(jobs.add("renewal", "", {0, 24h}));
    for (const auto& name : three_names) {
      world.set_clock_error(name, 48h);
      sleep_for(5s);
      world.set_clock_error(name, 0h);
      sleep_for(2s);
    }
    EXPECT_FALSE(has_run);
  });
}

TEST(a_wrong_clock, of_a_producer_shortens_no_delay) {
  expect_pass([](simulation& world) {
    bool may_add = false;
    for (const auto& name : three_names)
      world.start(name, [&, name](const node_options& options) {
        with_client(world, options, false, [&](const client& store) {
          while (!may_add)
            sleep_for(100ms);
          queue jobs{store, "jobs"};
          EXPECT_TRUE(jobs.add(name, "", {0, 1min}));
          EXPECT_TRUE(jobs.add_batch({{name + "/batch", "", {0, 1min}}}));
          world.wait_for_stop();
        });
      });
    sleep_for(10s);
    int runs = 0;
    const auto workers = queue{world.client(), "jobs"}.work(
      1, [&](const job&) -> result<std::string> { return std::to_string(++runs); });
    world.set_clock_error("n2", world.random(2) == 0 ? -48h : 48h);
    sleep_for(5s);
    may_add = true;
    sleep_for(50s);
    EXPECT_EQ(runs, 0);
    sleep_for(25s);
    EXPECT_EQ(runs, 6);
  });
}

} // namespace
} // namespace simulation_test
