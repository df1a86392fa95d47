// Entities in several processes of one cluster.
#include "tests/entities/service.hpp"

#include <gtest/gtest.h>

namespace quorate::entity_tests {
namespace {

TEST(entities, are_reached_from_each_process) {
  service all;
  const auto a = all.join();
  const auto b = all.join();
  ASSERT_TRUE(share(a, b));
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(all.ask(a.at(key(i)), add_to{i}).value, i);
    EXPECT_EQ(all.ask(b.at(key(i)), add_to{1}).value, i + 1);
  }
  EXPECT_EQ(all.done->begun, 20);
  EXPECT_EQ(all.done->most_alive, 1);
}

TEST(entities, get_the_messages_of_one_sender_in_their_order) {
  service all;
  const auto a = all.join();
  const auto b = all.join();
  ASSERT_TRUE(share(a, b));
  const auto one = b.at("one");
  for (int i = 1; i <= 1'000; ++i)
    actors::anon_send(one, add_to{i});
  EXPECT_EQ(all.ask(one, ask_sum{}).value, 500'500);
}

/// Each life ends when it has been quiet for a millisecond, and nothing is lost between two.
TEST(entities, end_when_they_are_quiet_and_begin_anew) {
  service all;
  entities_options how;
  how.quiet_time = 1ms;
  const auto a = all.join(how);
  const auto one = a.at("one");
  int asked = 0;
  ASSERT_TRUE(soon([&] {
    const auto got = all.ask(one, add_to{1});
    EXPECT_EQ(got.value, ++asked) << caf::to_string(got.why);
    if (asked % 4 == 0)
      std::this_thread::sleep_for(2ms);
    const std::lock_guard guard{all.done->mutex};
    return all.done->begun >= 30;
  }));
  EXPECT_TRUE(soon([&] {
    const std::lock_guard guard{all.done->mutex};
    return all.done->alive["one"] == 0;
  }));
  EXPECT_EQ(all.done->most_alive, 1);
}

TEST(entities, answer_their_own_errors) {
  service all;
  const auto a = all.join();
  EXPECT_EQ(all.ask(a.at("one"), fail{"error"}).why, sum_error::too_much);
  EXPECT_EQ(all.ask(a.at("one"), std::string{"what?"}).why, caf::sec::unexpected_message);
}

TEST(entities, that_end_or_drop_a_question_leave_its_outcome_unknown) {
  service all;
  const auto a = all.join();
  EXPECT_EQ(errc_of(all.ask(a.at("one"), fail{"drop"}).why), errc::outcome_unknown);
  EXPECT_EQ(errc_of(all.ask(a.at("one"), fail{"quit"}).why), errc::outcome_unknown);
  EXPECT_TRUE(soon([&] { return all.ask(a.at("one"), ask_sum{}).value == 0; }));
}

/// What is sent while shards move arrives once, and no key has two actors.
TEST(entities, move_with_all_that_was_sent_to_them) {
  service all;
  auto a = std::make_optional(all.join());
  std::atomic<bool> ends{false};
  std::vector<int> sums(16);
  const auto asker = all.join(only_asks());
  std::thread load{[&] {
    for (int i = 0; !ends; ++i) {
      const auto which = static_cast<std::size_t>(i) % sums.size();
      const auto got = all.ask(asker.at(key(static_cast<int>(which))), add_to{1});
      EXPECT_EQ(got.value, ++sums[which]) << caf::to_string(got.why);
    }
  }};
  for (int round = 0; round < 3; ++round) {
    auto b = std::make_optional(all.join());
    EXPECT_TRUE(share(*a, *b));
    a.reset(); // Ends in order.
    EXPECT_TRUE(soon([&] { return b->processes().mine().size() == 8; }));
    a = std::move(b);
  }
  ends = true;
  load.join();
  EXPECT_EQ(all.done->most_alive, 1);
}

/// Each waits for the other one, and would do so for 20 s.
TEST(entities, that_wait_for_each_other_hold_up_no_move) {
  service all;
  auto a = std::make_optional(all.join());
  const auto asker = all.join(only_asks());
  std::thread one{[&] { all.ask(asker.at("one"), add_later{"two"}); }};
  std::thread two{[&] { all.ask(asker.at("two"), add_later{"one"}); }};
  ASSERT_TRUE(soon([&] {
    const std::lock_guard guard{all.done->mutex};
    return all.done->begun == 2;
  }));
  std::this_thread::sleep_for(50ms); // Both have asked by now, mostly.
  const auto from = std::chrono::steady_clock::now();
  a.reset();
  EXPECT_LT(std::chrono::steady_clock::now() - from, 10s);
  const auto b = all.join();
  one.join();
  two.join();
}

TEST(entities, may_be_functions) {
  service all;
  const auto whose = [](caf::event_based_actor*, const entity& me) -> caf::behavior {
    return {[me](const ask_sum&) { return static_cast<int>(me.key().size()); }};
  };
  auto lengths = all.join_with("lengths", whose);
  EXPECT_EQ(all.ask(lengths.at("four"), ask_sum{}).value, 4);
}

TEST(entities, tell_whoever_sent_without_asking_what_is_lost) {
  service all;
  std::atomic<int> unsent{0};
  std::atomic<int> unknown{0};
  entities_options how;
  how.on_lost = [&](const std::string& whose, const error& why) {
    EXPECT_EQ(whose, "one");
    EXPECT_TRUE(why.code == errc::invalid_argument || why.code == errc::outcome_unknown);
    ++(why.code == errc::invalid_argument ? unsent : unknown);
  };
  const auto a = all.join(how);
  actors::anon_send(a.at("one"), unnamed{});
  actors::anon_send(a.at("one"), add_to{1});
  actors::anon_send(a.at("one"), fail{"quit"}); // Without having handled it.
  EXPECT_TRUE(soon([&] { return unsent == 1 && unknown == 1; }));
  EXPECT_EQ(all.done->sum_of("one"), 1);
}

TEST(entities, are_out_of_reach_when_their_process_has_left) {
  service all;
  auto a = std::make_optional(all.join());
  const auto one = a->at("one");
  EXPECT_EQ(all.ask(one, add_to{1}).value, 1);
  a.reset();
  EXPECT_EQ(all.done->alive["one"], 0);
  EXPECT_EQ(errc_of(all.ask(one, add_to{1}).why), errc::shutting_down);
}

} // namespace
} // namespace quorate::entity_tests
