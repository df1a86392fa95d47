// Checks that the store agrees with what the queue API reports.
#include "tests/simulation/helpers.hpp"

#include <map>
#include <optional>

namespace simulation_test {
namespace {

TEST(jobs, a_job_is_not_wanted_right_after_a_pause_that_outlasts_the_lease) {
  expect_pass(
    [](simulation& world) {
      start_three_nodes(world);
      bool has_started = false;
      std::optional<bool> is_wanted;
      world.start("worker", [&](const node_options& options) {
        with_client(world, options, true, [&](const client& store) {
          const auto workers = queue{store, "jobs"}.work(1,
                                                         [&](const job& x) -> result<std::string> {
                                                           if (std::exchange(has_started, true))
                                                             return "";
                                                           EXPECT_TRUE(x.is_wanted());
                                                           sleep_for(1s);
                                                           is_wanted = x.is_wanted();
                                                           return "";
                                                         });
          world.wait_for_stop();
        });
      });
      queue{world.client(), "jobs"}.add("job", "").value();
      world.eventually([&] { return has_started; }, "The job doesn't start.");
      world.pause("worker", 30s);
      world.eventually([&] { return is_wanted.has_value(); }, "The handler doesn't continue.");
      EXPECT_FALSE(is_wanted.value_or(true));
    },
    5);
}

/// Increments a counter, unless another job does so first.
result<job_completion> increment(client& store, const job& claimed) {
  const auto found = store.range(only("counter"));
  if (!found)
    return found.error();
  const auto& counter = found->entries.at(0);
  return job_completion{std::to_string(claimed.token.value),
                        {{is_unchanged("counter", counter.modified)},
                         {put_request{"counter", std::to_string(std::stoi(counter.value) + 1)}}}};
}

TEST(jobs, writes_apply_exactly_once_and_the_reported_results_are_stored) {
  expect_pass([](simulation& world) {
    constexpr int job_count = 40;
    start_three_nodes(world);
    queue jobs{world.client(), "jobs"};
    world.eventually(
      [&] { return world.client().put("counter", "0") && jobs.set_result_retention(1h); },
      "The cluster doesn't start.");
    for (int i = 0; i < job_count; ++i)
      jobs.add(std::to_string(i), "", {0, 1s * (i / 2)}).value();
    std::map<std::string, std::uint64_t> reported_tokens;
    work_options policy{1'000, 50ms, 1s, 1'000};
    policy.on_attempt_ended = [&](const attempt_report& x) {
      EXPECT_TRUE(x.state != attempt_state::done
                  || reported_tokens.emplace(x.name, x.token.value).second);
    };
    for (const auto* name : {"w1", "w2"})
      world.start(name, [&](node_options options) {
        options.work_lease = 2s;
        with_client(world, options, true, [&](client store) {
          const auto handler = [&](const job& x) {
            sleep_for(1ms * world.random(500));
            return increment(store, x);
          };
          queue own{store, "jobs"};
          auto workers = own.work_with_writes(2, handler, policy);
          while (!workers)
            workers = own.work_with_writes(2, handler, policy);
          world.wait_for_stop();
        });
      });
    fault_options faults;
    faults.duration_max = 4s;
    world.run_with_faults(20s, faults);
    world.eventually(
      [&] { return jobs.list(job_state::done).value_or(job_page{}).jobs.size() == job_count; },
      "Jobs stay in the queue.");
    EXPECT_EQ(world.client().range(only("counter")).value().entries.at(0).value,
              std::to_string(job_count));
    EXPECT_FALSE(reported_tokens.empty());
    for (const auto& [name, token] : std::map{reported_tokens})
      EXPECT_EQ(jobs.find(name).value().value().value, std::to_string(token)) << name;
  });
}

} // namespace
} // namespace simulation_test
