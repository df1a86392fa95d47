// Tests a cluster of three hosts with a handler that crashes, hangs or misuses a `result`.
#include "tests/simulation/helpers.hpp"

#include <quorate/health.hpp>

#include <csignal>
#include <stdexcept>

namespace simulation_test {
namespace {

struct visits {
  int count = 0;
  QUORATE_SCHEMA("visits", 1, count)
};
struct visit_entity {
  using reply = int;
  bool is_faulty = false;
  QUORATE_SCHEMA("visit", 1, is_faulty)
};

/// Starts three hosts whose handler runs `fault` for a faulty request, and returns a caller.
durable_entities start_faulty_hosts(simulation& world, const std::function<void()>& fault) {
  durable_behavior<visits> behavior;
  behavior.on<visit_entity>([fault](auto& self, const visit_entity& request) {
    ++self->count;
    if (request.is_faulty)
      fault();
    return self->count;
  });
  for (const auto& name : three_names)
    world.start(name, [&world, behavior](const node_options& options) {
      with_client(world, options, false, [&](const client& store) {
        const auto set = durable_entities::join(store, "visits", behavior).value();
        world.wait_for_stop();
      });
    });
  sleep_for(3s);
  return durable_entities::connect(world.client(), "visits").value();
}

TEST(faulty_handlers, a_request_that_crashes_costs_one_process_however_often_it_is_repeated) {
  expect_pass(
    [](simulation& world) {
      for (const auto& name : three_names)
        world.allow(process_failure::crash, name);
      int crashes = 0;
      const auto set = start_faulty_hosts(world, [&] {
        ++crashes;
        static_cast<void>(std::raise(SIGSEGV));
      });
      for (int attempt = 0; attempt < 3; ++attempt, sleep_for(1s)) {
        const auto reply = set.request("ada", visit_entity{true}, {"id"});
        EXPECT_EQ(reply.error().code, errc::handler_failed);
        EXPECT_THAT(reply.error().message, HasSubstr("crashed its process"));
      }
      EXPECT_EQ(crashes, 1);
      EXPECT_EQ(set.request("ada", visit_entity{}, {"next"}).value(), 1);
    },
    3);
}

TEST(faulty_handlers, the_misuse_of_a_result_fails_only_the_attempt) {
  expect_pass([](simulation& world) {
    const result<int> refused = refuse("sold_out");
    const auto set = start_faulty_hosts(world, [&] { static_cast<void>(refused.value()); });
    EXPECT_THAT(set.request("ada", visit_entity{true}).error().message, HasSubstr("sold_out"));
    EXPECT_EQ(set.request("ada", visit_entity{}).value(), 1);

    queue jobs{world.client(), "jobs"};
    int attempts = 0;
    const auto workers = jobs.work(
      1, [&](const job&) -> result<std::string> { return result<int>{++attempts}.error(); });
    jobs.add("job", "").value();
    world.eventually([&] { return attempts == 2; }, "The job isn't retried.");
  });
}

/// Dead-letters a job after two exceptions, and then a reminder after three.
void throw_until_dead_lettered(simulation& world) {
  world.start("n1", [&world](const node_options& options) {
    with_client(world, options, false, [&](const client& store) {
      queue mails{store, "mails"};
      const auto workers = mails.work(
        1, [](const job&) -> result<std::string> { throw std::runtime_error{"no address"}; }, {2});
      mails.add("welcome", "").value();
      durable_behavior<visits> behavior;
      behavior.on<visit_entity>([](auto& self, const visit_entity& request) {
        if (request.is_faulty)
          throw std::runtime_error{"closed"};
        self.set_reminder("again", 5s, visit_entity{true});
        return 0;
      });
      durable_options retries;
      retries.attempts_max = 3;
      const auto set = durable_entities::join(store, "visits", behavior, retries).value();
      set.request("ada", visit_entity{}).value();
      world.wait_for_stop();
    });
  });
  sleep_for(20s);
}

TEST(faulty_handlers, dead_letters_and_exceptions_are_in_the_summary_of_passing_seeds) {
  const auto summary = to_string(simulate({2, 7, {"n1"}}, throw_until_dead_lettered));
  EXPECT_THAT(summary, HasSubstr("Seeds passed: 2."));
  EXPECT_THAT(summary, HasSubstr("\nDead letters: 4. The first, in seed 7: mails/welcome: "));
  EXPECT_THAT(
    summary,
    HasSubstr("\nHandler exceptions: 10. The first, in seed 7: mails/welcome: no address\n"));
}

TEST(faulty_handlers, a_scenario_can_forbid_dead_letters_and_finds_them_in_the_timeline) {
  const auto scenario = [](simulation& world) {
    throw_until_dead_lettered(world);
    EXPECT_EQ(world.handler_exceptions(), 5U);
    world.require(world.dead_letters() == 0, "A handler failed.");
  };
  const auto failure = expect_failure(failure_kind::check, "A handler failed.", scenario,
                                      {1, 1, {"n1"}});
  EXPECT_EQ(count_lines(failure, "n1: exception in the handler of visits/ada: closed"), 3);
  EXPECT_EQ(count_lines(failure, "n1: dead letter of visits/ada"), 1);
}

TEST(faulty_handlers, the_timeline_has_the_history_of_a_selected_entity) {
  const auto scenario = [](simulation& world) {
    throw_until_dead_lettered(world);
    world.require(false, "It fails.");
  };
  simulation_options options{1, 1, {"n1"}};
  for (const auto& [selected, calls] : {std::pair{"visits/ada", 4}, std::pair{"visits/bob", 0}}) {
    options.history = {selected};
    const auto failure = expect_failure(failure_kind::check, "It fails.", scenario, options);
    EXPECT_EQ(count_lines(failure, "visits/ada at n1: "), calls);
    EXPECT_EQ(count_lines(failure, R"({"is_faulty":false} -> ok 0; sets reminder again)"),
              calls / 4);
  }
}

TEST(faulty_handlers, requests_that_keep_failing_are_a_health_problem_until_they_succeed) {
  expect_pass([](simulation& world) {
    const auto set = start_faulty_hosts(world, [] { sleep_for(6s); });
    const auto problems = [&] {
      return assess_health({read_application_facts(world.client(), 5s)}).problems;
    };
    EXPECT_FALSE(set.request("ada", visit_entity{true}, {{}, 1s}));
    sleep_for(500ms);
    EXPECT_TRUE(problems().empty());
    while (!set.request("ada", visit_entity{}, {{}, 1s})) {
      // nop
    }
    ASSERT_EQ(problems().size(), 1U);
    EXPECT_THAT(problems().front().message, HasSubstr("Requests to 'visits' keep failing"));
    world.eventually([&] { return problems().empty(); }, "The problem stays.", 15s);
  });
}

} // namespace
} // namespace simulation_test
