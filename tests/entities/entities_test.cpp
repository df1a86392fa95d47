// Entities in several processes of one cluster.
#include "tests/entities/service.hpp"

#include <gtest/gtest.h>

namespace quorate::entity_tests {
namespace {

TEST(entities, are_reached_from_each_process) {
  service app;
  const auto a = app.join();
  const auto b = app.join();
  ASSERT_TRUE(wait_until_balanced(a, b));
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(app.request_and_wait(a.at(key(i)), add_to{i}).value, i);
    EXPECT_EQ(app.request_and_wait(b.at(key(i)), add_to{1}).value, i + 1);
  }
  EXPECT_EQ(app.activity->activations, 20);
  EXPECT_EQ(app.activity->most_alive, 1);
}

TEST(entities, get_the_messages_of_one_sender_in_their_order) {
  service app;
  const auto a = app.join();
  const auto b = app.join();
  ASSERT_TRUE(wait_until_balanced(a, b));
  const auto target = b.at("one");
  for (int i = 1; i <= 1'000; ++i)
    actors::anon_send(target, add_to{i});
  EXPECT_EQ(app.request_and_wait(target, ask_sum{}).value, 500'500);
}

/// Each activation is passivated after one idle millisecond, and no message is lost in between.
TEST(entities, are_passivated_when_idle_and_reactivated) {
  service app;
  entities_options options;
  options.quiet_time = 1ms;
  const auto a = app.join(options);
  const auto target = a.at("one");
  int requests = 0;
  ASSERT_TRUE(wait_until([&] {
    const auto got = app.request_and_wait(target, add_to{1});
    EXPECT_EQ(got.value, ++requests) << caf::to_string(got.failure);
    if (requests % 4 == 0)
      std::this_thread::sleep_for(2ms);
    const std::lock_guard guard{app.activity->mutex};
    return app.activity->activations >= 30;
  }));
  EXPECT_TRUE(wait_until([&] {
    const std::lock_guard guard{app.activity->mutex};
    return app.activity->alive["one"] == 0;
  }));
  EXPECT_EQ(app.activity->most_alive, 1);
}

TEST(entities, reply_with_custom_errors) {
  service all;
  const auto a = all.join();
  EXPECT_EQ(all.request_and_wait(a.at("one"), fail{"error"}).failure, sum_error::too_much);
  EXPECT_EQ(all.request_and_wait(a.at("one"), std::string{"what?"}).failure,
            caf::sec::unexpected_message);
}

TEST(entities, that_quit_or_drop_a_request_cause_outcome_unknown) {
  service all;
  const auto a = all.join();
  EXPECT_EQ(errc_of(all.request_and_wait(a.at("one"), fail{"drop"}).failure),
            errc::outcome_unknown);
  EXPECT_EQ(errc_of(all.request_and_wait(a.at("one"), fail{"quit"}).failure),
            errc::outcome_unknown);
  EXPECT_TRUE(wait_until([&] { return all.request_and_wait(a.at("one"), ask_sum{}).value == 0; }));
}

/// Messages sent while shards move arrive exactly once, and no key has two actors.
TEST(entities, lose_no_messages_while_shards_move) {
  service app;
  auto a = std::make_optional(app.join());
  std::atomic<bool> should_stop{false};
  std::vector<int> sums(16);
  const auto sender = app.join(sender_only_options());
  std::thread load{[&] {
    for (int i = 0; !should_stop; ++i) {
      const auto index = static_cast<std::size_t>(i) % sums.size();
      const auto got = app.request_and_wait(sender.at(key(static_cast<int>(index))), add_to{1});
      EXPECT_EQ(got.value, ++sums[index]) << caf::to_string(got.failure);
    }
  }};
  for (int round = 0; round < 3; ++round) {
    auto b = std::make_optional(app.join());
    EXPECT_TRUE(wait_until_balanced(*a, *b));
    a.reset(); // Shuts down gracefully.
    EXPECT_TRUE(wait_until([&] { return b->processes().mine().size() == 8; }));
    a = std::move(b);
  }
  should_stop = true;
  load.join();
  EXPECT_EQ(app.activity->most_alive, 1);
}

/// Two entities wait for each other's reply, with a timeout of 20 s.
TEST(entities, that_deadlock_do_not_block_a_hand_off) {
  service app;
  auto a = std::make_optional(app.join());
  const auto sender = app.join(sender_only_options());
  std::thread first{[&] { app.request_and_wait(sender.at("one"), add_later{"two"}); }};
  std::thread two{[&] { app.request_and_wait(sender.at("two"), add_later{"one"}); }};
  ASSERT_TRUE(wait_until([&] {
    const std::lock_guard guard{app.activity->mutex};
    return app.activity->activations == 2;
  }));
  std::this_thread::sleep_for(50ms); // Usually enough for both to send their request.
  const auto from = std::chrono::steady_clock::now();
  a.reset();
  EXPECT_LT(std::chrono::steady_clock::now() - from, 10s);
  const auto b = app.join();
  first.join();
  two.join();
}

TEST(entities, may_be_functions) {
  service app;
  const auto key_length = [](caf::event_based_actor*, const entity& me) -> caf::behavior {
    return {[me](const ask_sum&) { return static_cast<int>(me.key().size()); }};
  };
  auto lengths = app.join_with("lengths", key_length);
  EXPECT_EQ(app.request_and_wait(lengths.at("four"), ask_sum{}).value, 4);
}

TEST(entities, report_lost_one_way_messages) {
  service app;
  std::atomic<int> unsent{0};
  std::atomic<int> unknown{0};
  entities_options options;
  options.on_lost = [&](const std::string& whose, const error& reason) {
    EXPECT_EQ(whose, "one");
    EXPECT_TRUE(reason.code == errc::invalid_argument || reason.code == errc::outcome_unknown);
    ++(reason.code == errc::invalid_argument ? unsent : unknown);
  };
  const auto a = app.join(options);
  actors::anon_send(a.at("one"), unnamed{});
  actors::anon_send(a.at("one"), add_to{1});
  actors::anon_send(a.at("one"), fail{"quit"}); // Quits without replying.
  EXPECT_TRUE(wait_until([&] { return unsent == 1 && unknown == 1; }));
  EXPECT_EQ(app.activity->sum_of("one"), 1);
}

TEST(entities, fail_requests_after_the_set_is_destroyed) {
  service app;
  auto a = std::make_optional(app.join());
  const auto target = a->at("one");
  EXPECT_EQ(app.request_and_wait(target, add_to{1}).value, 1);
  a.reset();
  EXPECT_EQ(app.activity->alive["one"], 0);
  EXPECT_EQ(errc_of(app.request_and_wait(target, add_to{1}).failure), errc::shutting_down);
}

} // namespace
} // namespace quorate::entity_tests
