// The pacing of passivations, in virtual time.
#include "runtime/sharding/entities/entity_table.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <set>

namespace quorate::sharding {
namespace {

class passivation_test : public ::testing::Test {
protected:
  static constexpr std::size_t window = 10;
  static constexpr std::uint64_t idle_timeout_ms = 1'000'000;
  static constexpr std::uint64_t timeout_ms = 5'000;

  /// Activates entities, whose activation ids count up from 1.
  void activate(std::size_t count, std::uint32_t shard = 0) {
    calls::entity_input started;
    calls::entity_input finished;
    for (std::size_t i = 0; i < count; ++i) {
      auto& call = started.started_calls.emplace_back();
      call.id = finished.finished_calls.emplace_back(++last_call_);
      call.content.key = std::to_string(last_call_);
      call.content.shard_number = shard;
    }
    step(std::move(started));
    step(std::move(finished));
  }

  void drain(stop_reason reason) {
    hand_off_deadline_ms_ = now_ms_ + timeout_ms;
    calls::entity_input input;
    input.shards_to_drain = {{0, reason}};
    step(std::move(input));
  }

  void step(calls::entity_input input = {}) {
    const auto effects = table_.step(std::move(input), now_ms_);
    for (const auto& [id, command] : effects.commands)
      if (std::holds_alternative<entity_commands::stop>(command)) {
        exits_.emplace(exit_time_ms_(id), id);
        stop_order_.push_back(id);
      } else if (std::holds_alternative<entity_commands::kill>(command)) {
        exits_.erase({never, id});
        exits_.emplace(now_ms_, id);
      }
    running_max_ = std::max(running_max_, exits_.size());
    if (effects.extends_hand_off)
      hand_off_deadline_ms_ = now_ms_ + timeout_ms;
    if (effects.failures) {
      reported_.killed += effects.failures->killed;
      reported_.crashed += effects.failures->crashed;
    }
    for (const auto& shard : effects.output.drained_shards) {
      is_graceful_ = shard.is_graceful;
      hand_off_deadline_ms_ = never;
    }
  }

  void run_until_idle() {
    for (;;) {
      const auto due_ms = std::min(table_.due_ms(), exits_.empty() ? never : exits_.begin()->first);
      if (due_ms == never)
        return;
      now_ms_ = std::max(now_ms_, due_ms);
      ASSERT_LT(now_ms_, hand_off_deadline_ms_) << "the shard was released too early";
      while (!exits_.empty() && exits_.begin()->first <= now_ms_)
        table_.on_terminated(exits_.extract(exits_.begin()).value().second, {}, crashes_);
      step();
    }
  }

  entity_table table_{{1'000'000, idle_timeout_ms, 3'000, timeout_ms, window}};
  std::function<std::uint64_t(activation_id)> exit_time_ms_ = [this](activation_id) {
    return now_ms_ + 100;
  };
  bool crashes_ = false;
  std::uint64_t now_ms_ = 1;
  std::uint64_t last_call_ = 0;
  std::uint64_t hand_off_deadline_ms_ = never;
  std::set<std::pair<std::uint64_t, activation_id>> exits_; ///< The running exit handlers.
  std::vector<activation_id> stop_order_;
  std::size_t running_max_ = 0;
  std::optional<bool> is_graceful_;
  failed_exits reported_;
};

TEST_F(passivation_test, lets_an_entity_in_the_stop_queue_answer_a_nested_call) {
  activate(3 * window);
  drain(stop_reason::rebalance);
  calls::entity_input input;
  auto& call = input.started_calls.emplace_back();
  call.id = calls::started_call_id{++last_call_};
  call.content.key = "9"; // The last entity in the order of the keys.
  call.deadline_ms = now_ms_ + timeout_ms;
  call.drain = calls::drain_start{stop_reason::rebalance, now_ms_};
  const auto effects = table_.step(std::move(input), now_ms_);
  ASSERT_EQ(effects.commands.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<entity_commands::deliver>(effects.commands[0].second));
  run_until_idle();
  EXPECT_EQ(stop_order_.size(), 3 * window);
  EXPECT_EQ(is_graceful_, true);
}

TEST_F(passivation_test, of_a_hand_off_is_paced_and_outlasts_the_timeout_without_a_kill) {
  activate(2'000);
  drain(stop_reason::rebalance);
  run_until_idle();
  EXPECT_EQ(running_max_, window);
  EXPECT_EQ(stop_order_.size(), 2'000U);
  EXPECT_GT(now_ms_, 3 * timeout_ms);
  EXPECT_EQ(is_graceful_, true);
}

TEST_F(passivation_test, of_idle_entities_is_paced) {
  activate(100);
  run_until_idle();
  EXPECT_EQ(running_max_, window);
  EXPECT_TRUE(table_.empty());
}

TEST_F(passivation_test, at_the_tables_shutdown_is_paced) {
  activate(100);
  table_.shut_down();
  step();
  run_until_idle();
  EXPECT_EQ(running_max_, window);
  EXPECT_TRUE(table_.empty());
}

TEST_F(passivation_test, stays_paced_behind_a_slow_store) {
  exit_time_ms_ = [this, last_ms = std::uint64_t{0}](activation_id) mutable {
    return last_ms = std::max(last_ms, now_ms_) + 300;
  };
  activate(200);
  drain(stop_reason::shutdown);
  run_until_idle();
  EXPECT_EQ(running_max_, window);
  EXPECT_EQ(is_graceful_, true);
}

TEST_F(passivation_test, passes_stuck_entities_and_reports_their_kills) {
  exit_time_ms_ = [this](activation_id id) {
    return stop_order_.size() < window || id.value % 50 == 0 ? never : now_ms_ + 10;
  };
  activate(200);
  drain(stop_reason::shutdown);
  run_until_idle();
  EXPECT_LT(now_ms_, 2 * timeout_ms);
  EXPECT_EQ(stop_order_.size(), 200U);
  EXPECT_GE(reported_.killed, window);
  EXPECT_EQ(reported_.killed, table_.counts().killed_total);
  EXPECT_EQ(is_graceful_, false);
}

TEST_F(passivation_test, reports_exit_handlers_that_crash) {
  crashes_ = true;
  activate(25);
  drain(stop_reason::shutdown);
  run_until_idle();
  EXPECT_EQ(reported_.crashed, 25U);
  EXPECT_EQ(is_graceful_, false);
}

TEST_F(passivation_test, on_request_overtakes_a_hand_off) {
  activate(1, 1);
  activate(100);
  drain(stop_reason::rebalance);
  table_.request_passivation(activation_id{1}, now_ms_);
  run_until_idle();
  const auto position = std::find(stop_order_.begin(), stop_order_.end(), activation_id{1});
  EXPECT_LE(position - stop_order_.begin(), static_cast<std::ptrdiff_t>(window + 1));
}

TEST_F(passivation_test, of_a_lost_shard_is_immediate) {
  activate(100);
  drain(stop_reason::shard_lost);
  EXPECT_EQ(stop_order_.size(), 100U);
}

} // namespace
} // namespace quorate::sharding
