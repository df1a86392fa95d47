// Graceful shutdowns of entities whose exit handlers write to the store.
#include "actors/framework/mail.hpp"
#include "tests/simulation/helpers.hpp"

#include <caf/all.hpp>
#include <quorate/actor_system.hpp>
#include <quorate/entities.hpp>
#include <quorate/in_actor.hpp>

#include <stdexcept>

namespace simulation_test {
namespace {

/// Saves its key in its exit handler, unless the key names a fault.
class saving_entity final : public caf::event_based_actor {
public:
  saving_entity(caf::actor_config& config, entity me, client store, bool is_slow)
    : caf::event_based_actor(config),
      me_(std::move(me)),
      store_(std::move(store)),
      is_slow_(is_slow) {
    // nop
  }

protected:
  caf::behavior make_behavior() override {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations" // CAF 0.17 has no other way.
    set_exit_handler([this](caf::exit_msg&) { save(); });
#pragma GCC diagnostic pop
    return {[](const std::string&) {}};
  }

private:
  void save() {
    if (me_.key() == "throws")
      throw std::runtime_error{"bug"};
    if (me_.key() == "fails")
      return quit(to_caf_error(make_error(errc::deadline_exceeded)));
    if (is_slow_)
      sleep_for(25ms);
    if (me_.key() != "hangs")
      store_.run(txn{{me_.owned_shard().still_held}, {put_request{"saved/" + me_.key(), ""}}, {}},
                 await_in(this, [this](const result<txn_result>&) { quit(); }));
  }

  const entity me_;
  client store_;
  const bool is_slow_;
};

struct shutdown_plan {
  std::size_t entity_count = 0;
  entities_options options{};
  std::string faulty_key{};
  bool destroys_set_first = true;
  bool is_slow = false; ///< Each exit handler takes 25 ms more.
};

/// Activates the entities, stops their process, and checks that all healthy entities were saved.
/// Returns the result of `node::stop`.
errc stop_entities(simulation& world, const shutdown_plan& plan) {
  start_three_nodes(world);
  std::optional<errc> outcome;
  world.start("app", [&](node_options options) {
    options.role = "worker";
    options.work_lease = options.deadline = 2s;
    auto local = node::start(options).value();
    world.eventually([&] { return static_cast<bool>(local.wait_until_joined(1s)); }, "No join.");
    const auto host = make_actor_system();
    std::size_t activations = 0;
    const auto spawn = [&, store = local.client()](const entity& me) -> caf::actor {
      ++activations;
      return host->spawn<saving_entity>(me, store, plan.is_slow);
    };
    std::optional set{
      entities::join(local.client(), *host, "set", {}, spawn, plan.options).value()};
    for (std::size_t i = 0; i <= plan.entity_count; ++i) {
      actors::anon_send(set->at(i > 0 ? std::to_string(i) : plan.faulty_key), std::string{});
      while (activations + 1'000 < i)
        sleep_for(1ms);
    }
    world.eventually([&] { return activations > plan.entity_count; }, "Entities are missing.");
    if (plan.destroys_set_first)
      set.reset();
    const auto stopped = local.stop();
    outcome = stopped ? errc::none : stopped.error().code;
    world.wait_for_stop();
  });
  world.eventually([&] { return outcome.has_value(); }, "The shutdown hangs.", 10min);
  range_options count;
  count.count_only = true;
  EXPECT_EQ(world.client().range(prefix("saved/"), count).value().count,
            plan.entity_count + (plan.faulty_key == "none" ? 1 : 0));
  return *outcome;
}

TEST(passivation, outlasts_all_timeouts_of_a_shutdown_while_it_makes_progress) {
  shutdown_plan plan{250, {}, "none"};
  plan.is_slow = true;
  plan.options.exit_handlers_max = 1;
  plan.options.shards.patience = 300ms;
  for (const bool destroys_set_first : {true, false}) {
    plan.destroys_set_first = destroys_set_first;
    expect_pass([&](simulation& world) { EXPECT_EQ(stop_entities(world, plan), errc::none); });
  }
}

TEST(passivation, with_a_faulty_exit_handler_saves_the_other_entities_and_fails_the_stop) {
  for (const auto* fault : {"hangs", "throws", "fails"})
    expect_pass([&](simulation& world) {
      shutdown_plan plan{20, {}, fault};
      plan.options.exit_handlers_max = 1;
      EXPECT_EQ(stop_entities(world, plan), errc::deadline_exceeded) << fault;
    });
}

TEST(passivation, DISABLED_saves_more_entities_than_a_client_accepts_requests) {
  simulation_options options{1};
  options.replay_checks = 0;
  options.stall_limit = 5min;
  EXPECT_TRUE(passes_simulation(options, [](simulation& world) {
    EXPECT_EQ(stop_entities(world, {100'000, {}, "none"}), errc::none);
  }));
}

} // namespace
} // namespace simulation_test
