// Schedules under random faults.
#include "tests/simulation/stack_run.hpp"

#include <set>

namespace simulation_test {
namespace {

std::uint64_t wall_clock_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / 1ms;
}

/// The jobs that have run. A job's name is forgotten a second after its completion, so only the
/// schedule prevents a second job for the same occurrence.
struct occurrence_record {
  /// Counts the completion in the store, exactly once per job.
  result<job_completion> run(const job& claimed) {
    const auto at = claimed.name.find('@');
    const auto due_ms = std::stoull(claimed.name.substr(at + 1));
    EXPECT_LE(due_ms, std::max(wall_clock_ms(), latest_clock_ms)) << claimed.name << " runs early.";
    due_times_ms[claimed.name.substr(0, at)].insert(due_ms);
    return job_completion{"", {{}, {put_request{"ran/" + claimed.name, ""}}}};
  }

  void check_spacing(const std::string& schedule, std::uint64_t interval_ms, bool may_skip) {
    const auto& times_ms = due_times_ms.at(schedule);
    auto expected_ms = *times_ms.begin();
    for (const auto due_ms : times_ms) {
      EXPECT_EQ((due_ms - expected_ms) % interval_ms, 0U) << schedule << " has shifted.";
      EXPECT_TRUE(may_skip || due_ms == expected_ms) << schedule << " lost " << expected_ms;
      expected_ms = due_ms + interval_ms;
    }
  }

  std::map<std::string, std::set<std::uint64_t>> due_times_ms; ///< By schedule.
  std::uint64_t latest_clock_ms = 0; ///< The highest reading before a step of the clock.
};

void step_clocks(simulation& world, occurrence_record& record) {
  const auto step = 1ms * static_cast<std::int64_t>(world.random(20'000)) - 6s;
  // After a large step back, the leader's time runs on until it has read the other clocks.
  const std::uint64_t probe_ms = step < -4s ? 1'000 : 0;
  record.latest_clock_ms = std::max(record.latest_clock_ms, wall_clock_ms() + probe_ms);
  world.step_wall_clock(step);
}

TEST(features, each_occurrence_of_a_schedule_makes_one_job) {
  expect_pass([](simulation& world) {
    occurrence_record record;
    const background_load clock_steps{9s, [&] {
                                        if (world.elapsed() > 40s)
                                          return;
                                        step_clocks(world, record);
                                      }};
    stack_run stack{world};
    stack.run([&](client store, const std::string& name) {
      queue jobs{std::move(store), "jobs"};
      const auto workers = jobs.work_with_writes(
        2,
        [&](const job& claimed) {
          sleep_for(1ms * world.random(claimed.value == "slow" ? 2'500 : 100));
          return record.run(claimed);
        },
        {10, 1s, 1s, 100});
      if (!workers)
        return;
      stack.repeat(name, [&](int number) {
        if (number % 5 == 0) { // An unchanged declaration must not move the due time.
          return jobs.set_result_retention(1s) && jobs.schedule("all", "every 1s", "", {0, true})
                 && jobs.schedule("cron", "* * * * *", "", {0, true})
                 && jobs.schedule("last", "every 2s", "")
                 && jobs.schedule("alone", "every 1s", "slow", {0, false, true});
        }
        const auto waiting = jobs.list(job_state::waiting);
        const auto listed = waiting.value_or(job_page{}).jobs;
        const auto is_slow = [](const job_info& x) { return x.value == "slow"; };
        EXPECT_LE(std::count_if(listed.begin(), listed.end(), is_slow), 1) << "Jobs overlap.";
        return static_cast<bool>(waiting);
      });
    });
    world.step_wall_clock(1min);
    const auto stepped_ms = wall_clock_ms();
    for (const auto* name : {"all", "cron", "last", "alone"})
      world.eventually(
        [&] {
          const auto& times_ms = record.due_times_ms[name];
          return times_ms.upper_bound(stepped_ms) != times_ms.end();
        },
        std::string{name} + " doesn't fire.");
    sleep_for(5s);
    record.check_spacing("all", 1'000, false);
    record.check_spacing("cron", 60'000, false);
    record.check_spacing("last", 2'000, true);
    record.check_spacing("alone", 1'000, true);
    const auto completed = world.client().range(prefix("ran/")).value();
    for (const auto& entry : completed.entries)
      EXPECT_EQ(entry.version, 1U) << entry.key << " made several jobs.";
    stack.stop_all();
  });
}

} // namespace
} // namespace simulation_test
