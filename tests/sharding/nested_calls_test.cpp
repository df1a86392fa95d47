// Tests nested calls against the thread limit and against a drain, in a process that calls itself.
#include "runtime/sharding/calls/shard_calls.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {
namespace {

class nested_calls_test : public ::testing::Test {
protected:
  static constexpr std::uint64_t callback_timeout_ms = 30'000;
  static constexpr std::size_t threads_max = 2;
  using names = std::vector<std::string>;

  nested_calls_test() {
    calls_.set_owner(0, owner_endpoint{"n1", "host1:1", revision{70}}, 0);
    calls_.inbound().set_lease_valid_until(never);
    calls_.inbound().prepare_shard(0, revision{70});
    calls_.inbound().activate_shard(0, revision{70});
  }

  /// A call's name is its key, optionally followed by `#` and a number.
  call_to_shard make_call(const std::string& name) const {
    return {0, name.substr(0, name.find('#')), shared_bytes{name}, now_ms_ + 10'000, {}};
  }
  void send(const std::string& name, call_to_shard content) {
    const auto id = calls_.outbound().start(std::move(content), now_ms_);
    if (id)
      names_[*id] = name;
    else
      outcomes_[name] = id.error().code;
    settle();
  }
  void call(const std::string& name) {
    send(name, make_call(name));
  }
  /// Makes the running handler of `parent` call `name`, and wait for the result.
  void call_from(const std::string& parent, const std::string& name) {
    const auto& handler = running_.at(parent);
    auto content = make_call(name);
    content.set_origin(shard_, handler.content.depth, false);
    calls_.inbound().on_nested_call_started(0, waiting_handlers_[name] = handler.id);
    send(name, std::move(content));
  }
  /// Makes a nested call as a handler of another shard would.
  void call_at_depth(std::uint32_t depth, const std::string& name) {
    auto content = make_call(name);
    content.set_origin({"other", 0}, depth - 1, false);
    send(name, std::move(content));
  }
  void reply(const std::string& name) {
    const auto id = running_.extract(name).mapped().id;
    calls_.inbound().complete_call(id, {}, now_ms_);
    calls_.inbound().on_handler_returned(id);
    settle();
  }
  void drain() {
    calls_.outbound().on_drain_started(shard_, now_ms_ + callback_timeout_ms / 2);
    calls_.inbound().drain(0, stop_reason::rebalance, now_ms_);
    settle();
  }
  void pass(std::uint64_t ms) {
    for (const auto until_ms = now_ms_ + ms; now_ms_ < until_ms; settle())
      calls_.tick(now_ms_ = std::min(until_ms, calls_.due_ms()));
  }
  names running() const {
    names out;
    for (const auto& [name, call] : running_)
      out.push_back(name);
    return out;
  }

  void settle() {
    const auto effects = calls_.take_effects(now_ms_);
    is_drained_ = is_drained_ || !effects.drained_shards.empty();
    for (const auto& each : effects.completed_calls) {
      const auto& name = names_.at(each.id);
      outcomes_[name] = each.outcome ? errc::none : each.outcome.error().code;
      if (const auto parent = waiting_handlers_.extract(name))
        calls_.inbound().on_nested_call_completed(0, parent.mapped());
    }
    while (auto next = calls_.inbound().next_call(now_ms_))
      running_.emplace(std::string{next->content.input.view()}, *next);
  }

  const calling_shard shard_{"shop", 0};
  shard_calls calls_{
    {"shop", 1}, {"shop", {1}, callback_timeout_ms, 100, false, threads_max}, "n1"};
  std::uint64_t now_ms_ = 1;
  std::map<wire::call_id, std::string> names_;
  std::map<std::string, started_call> running_;
  std::map<std::string, started_call_id> waiting_handlers_; ///< By the name of the awaited call.
  std::map<std::string, errc> outcomes_;
  bool is_drained_ = false;
};

// -- threads --------------------------------------------------------------------------------------

TEST_F(nested_calls_test, start_although_their_callers_hold_all_threads) {
  for (const auto* name : {"a", "b", "c"})
    call(name);
  call_from("a", "x");
  call_from("b", "y");
  call_from("x", "z");
  EXPECT_EQ(running(), (names{"a", "b", "x", "y", "z"})) << "an ordinary call still waits";
}

TEST_F(nested_calls_test, wait_for_handlers_that_are_working) {
  call("a");
  for (const auto* name : {"x", "y", "z"})
    call_from("a", name);
  EXPECT_EQ(running(), (names{"a", "x", "y"}));
  reply("x");
  EXPECT_EQ(running(), (names{"a", "y", "z"}));
}

TEST_F(nested_calls_test, lend_their_priority_to_earlier_calls_for_the_same_key) {
  for (const auto* name : {"a", "b", "x#1"})
    call(name);
  call_from("a", "x#2");
  EXPECT_EQ(running(), (names{"a", "b", "x#1"}));
  reply("x#1");
  EXPECT_EQ(running(), (names{"a", "b", "x#2"}));
}

TEST_F(nested_calls_test, are_rejected_immediately_when_every_thread_waits) {
  call("1");
  for (std::size_t i = 1; i <= 8 * threads_max; ++i)
    call_from(std::to_string(i), std::to_string(i + 1));
  EXPECT_EQ(outcomes_, (std::map<std::string, errc>{{"17", errc::overloaded}}));
  EXPECT_EQ(calls_.inbound().counts().starved_total, 1U);
}

// -- drains ---------------------------------------------------------------------------------------

TEST_F(nested_calls_test, reach_a_draining_shard_past_the_calls_that_wait_for_its_next_owner) {
  for (const auto* name : {"a#1", "a#2", "b"})
    call(name);
  drain();
  call("c");
  pass(2'000);
  call_from("b", "x");
  call_from("x", "y");
  EXPECT_EQ(running(), (names{"a#1", "b", "x", "y"}));
  for (const auto* name : {"y", "x", "b", "a#1"})
    reply(name);
  EXPECT_TRUE(is_drained_);
  EXPECT_TRUE(running().empty());
}

TEST_F(nested_calls_test, keep_the_order_of_a_key_in_a_drain) {
  call("a");
  drain();
  call("x#1");
  call_from("a", "x#2");
  EXPECT_EQ(running(), (names{"a", "x#1"}));
  reply("x#1");
  EXPECT_EQ(running(), (names{"a", "x#2"}));
}

TEST_F(nested_calls_test, do_not_prolong_a_drain_without_end) {
  call("a");
  drain();
  call_at_depth(1, "x");
  reply("a");
  call_at_depth(1, "y");
  pass(5'000);
  EXPECT_EQ(running(), names{"x"});
  reply("x");
  EXPECT_TRUE(is_drained_);
}

TEST_F(nested_calls_test, reach_a_stalled_drain_from_any_depth_until_its_timeout) {
  call_at_depth(2, "a");
  drain();
  calls_.inbound().on_nested_call_started(0, running_.at("a").id);
  call_at_depth(1, "x");
  EXPECT_EQ(running(), names{"a"});
  pass(callback_timeout_ms / 10 + 200);
  EXPECT_EQ(running(), (names{"a", "x"}));
  reply("x");
  pass(callback_timeout_ms / 2);
  call_at_depth(3, "y");
  EXPECT_EQ(running(), names{"a"});
}

TEST_F(nested_calls_test, of_an_exit_handler_fail_immediately_in_its_own_draining_shard) {
  call("a");
  drain();
  for (const auto* name : {"x", "y"}) {
    auto content = make_call(name);
    content.set_origin(shard_, 0, true);
    send(name, std::move(content));
    EXPECT_EQ(outcomes_.at(name), errc::shutting_down);
  }
}

TEST_F(nested_calls_test, of_an_exit_handler_wait_briefly_for_another_draining_shard) {
  call("a");
  drain();
  const calling_shard neighbour{"shop", 1};
  calls_.outbound().on_drain_started(neighbour, never);
  auto content = make_call("x");
  content.set_origin(neighbour, 0, true);
  send("x", std::move(content));
  pass(900);
  EXPECT_TRUE(outcomes_.empty());
  pass(400);
  EXPECT_EQ(outcomes_.at("x"), errc::shutting_down);
}

} // namespace
} // namespace quorate::calls
