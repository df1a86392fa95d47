// Tests entities that are spread over several processes of one cluster.
#include "tests/entities/service.hpp"

#include <gtest/gtest.h>

namespace quorate::entity_tests {
namespace {

TEST(entities, are_reached_from_each_process) {
  entity_test_service app;
  const auto a = app.join();
  const auto b = app.join();
  ASSERT_TRUE(wait_until_balanced(a, b));
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(app.request_and_wait(a.at(numbered_key(i)), add_to_sum{i}).value, i);
    EXPECT_EQ(app.request_and_wait(b.at(numbered_key(i)), add_to_sum{1}).value, i + 1);
  }
  EXPECT_EQ(app.activity->activation_count, 20);
  EXPECT_EQ(app.activity->peak_actors_per_key, 1);
}

TEST(entities, get_the_messages_of_one_sender_in_their_order) {
  entity_test_service app;
  const auto a = app.join();
  const auto b = app.join();
  ASSERT_TRUE(wait_until_balanced(a, b));
  const auto target = b.at("one");
  for (int i = 1; i <= 1'000; ++i)
    actors::anon_send(target, add_to_sum{i});
  EXPECT_EQ(app.request_and_wait(target, get_sum{}).value, 500'500);
}

/// Each activation is passivated after one idle millisecond, and no message is lost in between.
TEST(entities, are_passivated_when_idle_and_reactivated) {
  entity_test_service app;
  entities_options options;
  options.quiet_time = 1ms;
  const auto a = app.join(options);
  const auto target = a.at("one");
  int requests = 0;
  ASSERT_TRUE(wait_until([&] {
    const auto got = app.request_and_wait(target, add_to_sum{1});
    EXPECT_EQ(got.value, ++requests) << caf::to_string(got.failure);
    if (requests % 4 == 0)
      std::this_thread::sleep_for(2ms);
    const std::lock_guard guard{app.activity->mutex};
    return app.activity->activation_count >= 30;
  }));
  EXPECT_TRUE(wait_until([&] {
    const std::lock_guard guard{app.activity->mutex};
    return app.activity->live_actors_by_key["one"] == 0;
  }));
  EXPECT_EQ(app.activity->peak_actors_per_key, 1);
}

TEST(entities, reply_with_custom_errors) {
  entity_test_service all;
  const auto a = all.join();
  EXPECT_EQ(all.request_and_wait(a.at("one"), simulate_failure{"error"}).failure,
            sum_error::too_much);
  EXPECT_EQ(all.request_and_wait(a.at("one"), std::string{"what?"}).failure,
            caf::sec::unexpected_message);
}

TEST(entities, that_quit_or_drop_a_request_cause_outcome_unknown) {
  entity_test_service app;
  const auto a = app.join();
  EXPECT_EQ(errc_of(app.request_and_wait(a.at("one"), simulate_failure{"drop"}).failure),
            errc::outcome_unknown);
  EXPECT_EQ(errc_of(app.request_and_wait(a.at("one"), simulate_failure{"quit"}).failure),
            errc::outcome_unknown);
  EXPECT_TRUE(wait_until([&] { return app.request_and_wait(a.at("one"), get_sum{}).value == 0; }));
}

/// Messages sent while shards move arrive exactly once, and no key has two actors.
TEST(entities, lose_no_messages_while_shards_move) {
  entity_test_service app;
  auto a = std::make_optional(app.join());
  std::atomic<bool> should_stop{false};
  std::vector<int> sums(16);
  const auto sender = app.join(sender_only_options());
  std::thread load{[&] {
    for (int i = 0; !should_stop; ++i) {
      const auto index = static_cast<std::size_t>(i) % sums.size();
      const auto got = app.request_and_wait(sender.at(numbered_key(static_cast<int>(index))),
                                            add_to_sum{1});
      EXPECT_EQ(got.value, ++sums[index]) << caf::to_string(got.failure);
    }
  }};
  for (int round = 0; round < 3; ++round) {
    auto b = std::make_optional(app.join());
    EXPECT_TRUE(wait_until_balanced(*a, *b));
    a.reset(); // Shuts down gracefully.
    EXPECT_TRUE(wait_until([&] { return b->sharding().owned().size() == 8; }));
    a = std::move(b);
  }
  should_stop = true;
  load.join();
  EXPECT_EQ(app.activity->peak_actors_per_key, 1);
}

/// Two entities wait for each other's reply until the request deadline of 30 s.
TEST(entities, that_deadlock_do_not_block_a_hand_off) {
  entity_test_service app;
  entities_options options;
  options.shards.patience = 4s;
  auto a = std::make_optional(app.join(options));
  const auto sender = app.join(sender_only_options());
  std::thread first{[&] { app.request_and_wait(sender.at("one"), add_other_entitys_sum{"two"}); }};
  std::thread two{[&] { app.request_and_wait(sender.at("two"), add_other_entitys_sum{"one"}); }};
  ASSERT_TRUE(wait_until([&] {
    const std::lock_guard guard{app.activity->mutex};
    return app.activity->activation_count == 2;
  }));
  std::this_thread::sleep_for(50ms); // Usually enough for both to send their request.
  const auto from = std::chrono::steady_clock::now();
  a.reset();
  EXPECT_LT(std::chrono::steady_clock::now() - from, 25s);
  const auto b = app.join();
  first.join();
  two.join();
}

TEST(entities, reach_a_neighbour_while_their_shard_drains) {
  entity_test_service app;
  std::atomic<bool> is_asked{false};
  std::atomic<bool> is_draining{false};
  std::atomic<errc> exit_outcome{errc::none};
  const auto neighbour = [&](caf::event_based_actor* self, const entity& me) -> caf::behavior {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations" // CAF 0.17 has no other way.
    if (me.key() == "idle")
      self->set_exit_handler([&, self, me](caf::exit_msg&) {
        actors::request(self, me.at("lobby"), 30s, get_sum{})
          .then([&, self](int) { is_draining = true, self->quit(); },
                [&, self](const caf::error& reason) {
                  exit_outcome = errc_of(reason);
                  is_draining = true;
                  self->quit();
                });
      });
#pragma GCC diagnostic pop
    return {[](const get_sum&) { return 7; },
            [&, self, me](const add_other_entitys_sum& x) -> caf::result<int> {
              is_asked = true;
              EXPECT_TRUE(wait_until([&] { return is_draining.load(); }));
              auto promise = self->make_response_promise();
              actors::request(self, me.at(x.source_key), 30s, get_sum{})
                .then([promise](int sum) mutable { promise.deliver(sum); },
                      [promise](const caf::error& reason) mutable { promise.deliver(reason); });
              return caf::delegated<int>{};
            }};
  };
  entities_options options;
  options.shards.count = 1;
  auto owner = std::make_optional(
    entities::join(app.store(), app.host(), "game", all_message_types(), neighbour, options)
      .value());
  ASSERT_EQ(app.request_and_wait(owner->at("idle"), get_sum{}).value, 7);
  std::thread player{[&, busy = owner->at("busy")] {
    EXPECT_EQ(app.request_and_wait(busy, add_other_entitys_sum{"lobby"}).value, 7);
  }};
  EXPECT_TRUE(wait_until([&] { return is_asked.load(); }));
  owner.reset();
  player.join();
  EXPECT_EQ(exit_outcome, errc::shutting_down) << "an exit handler is refused, and stalls nothing";
}

TEST(entities, may_be_function_based_actors) {
  entity_test_service app;
  const auto key_length = [](caf::event_based_actor*, const entity& me) -> caf::behavior {
    return {[me](const get_sum&) { return static_cast<int>(me.key().size()); }};
  };
  auto lengths = app.join_with_custom_actor("lengths", key_length);
  EXPECT_EQ(app.request_and_wait(lengths.at("four"), get_sum{}).value, 4);
}

TEST(entities, report_lost_one_way_messages) {
  entity_test_service app;
  std::atomic<int> unsent{0};
  std::atomic<int> unknown{0};
  entities_options options;
  options.on_lost = [&](const std::string& whose, const error& reason) {
    EXPECT_EQ(whose, "one");
    EXPECT_TRUE(reason.code == errc::invalid_argument || reason.code == errc::outcome_unknown);
    ++(reason.code == errc::invalid_argument ? unsent : unknown);
  };
  const auto a = app.join(options);
  actors::anon_send(a.at("one"), unregistered_message{});
  actors::anon_send(a.at("one"), add_to_sum{1});
  actors::anon_send(a.at("one"), simulate_failure{"quit"}); // Quits without replying.
  EXPECT_TRUE(wait_until([&] { return unsent == 1 && unknown == 1; }));
  EXPECT_EQ(app.activity->sum_of("one"), 1);
}

TEST(entities, fail_requests_after_the_set_is_destroyed) {
  entity_test_service app;
  auto a = std::make_optional(app.join());
  const auto target = a->at("one");
  EXPECT_EQ(app.request_and_wait(target, add_to_sum{1}).value, 1);
  a.reset();
  EXPECT_EQ(app.activity->live_actors_by_key["one"], 0);
  EXPECT_EQ(errc_of(app.request_and_wait(target, add_to_sum{1}).failure), errc::shutting_down);
}

} // namespace
} // namespace quorate::entity_tests
