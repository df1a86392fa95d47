// Tests how a shard's owner admits, queues, starts and completes calls.
#include "runtime/sharding/calls/inbound_calls.hpp"

#include "runtime/base/limits.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::calls {
namespace {

class inbound_calls_test : public ::testing::Test {
protected:
  static constexpr caller_id caller_ann{1};
  static constexpr caller_id caller_bob{2};
  static constexpr std::uint64_t lease_expiry_ms = 10'000;

  inbound_calls_test() {
    calls_.set_lease_valid_until(lease_expiry_ms);
    calls_.prepare_shard(0, revision{70});
    calls_.activate_shard(0, revision{70});
  }

  /// Returns a call to the only shard, with a timeout of one second.
  static request make_call_for_key(std::string key, std::uint64_t round = 1) {
    request out;
    out.shard_set_name = "carts";
    out.shard_number = 0;
    out.fencing_token = revision{70};
    out.retry_round = round;
    out.timeout_ms = 1'000;
    out.key = std::move(key);
    return out;
  }
  void receive(caller_id by, std::uint64_t id, request what, std::uint64_t now_ms = 0) {
    calls_.on_request(by, wire::call_id{id}, std::move(what), now_ms);
  }

  /// Starts all ready calls, and stores the effects for the accessors below.
  void start_ready_calls(std::uint64_t now_ms = 0) {
    started_calls_.clear();
    while (auto next = calls_.next_call(now_ms))
      started_calls_.push_back(std::move(*next));
    last_effects_ = calls_.take_effects();
  }
  std::vector<std::string> started_keys() const {
    std::vector<std::string> out;
    for (const auto& each : started_calls_)
      out.push_back(each.content.key);
    return out;
  }
  using ids = std::vector<std::uint64_t>;
  ids refused_call_ids() const {
    ids out;
    for (const auto& each : last_effects_.refusals)
      out.push_back(each.message.id.value);
    return out;
  }
  /// Returns the error code of the only reply, or `malformed` unless there is exactly one.
  errc reply_code() const {
    if (last_effects_.replies.size() != 1)
      return errc::malformed;
    const auto* why = std::get_if<error>(&last_effects_.replies.front().message.content.content);
    return why != nullptr ? why->code : errc::none;
  }
  started_call_id only_started_call() const {
    return started_calls_.size() == 1 ? started_calls_.front().id : started_call_id{};
  }

  bool is_drained() const {
    return !last_effects_.drained_shards.empty();
  }

  static constexpr std::uint64_t callback_timeout_ms = 50;
  static constexpr std::size_t mailbox_max = 4;
  inbound_calls calls_{{"carts", {1}, callback_timeout_ms, mailbox_max}};
  std::vector<started_call> started_calls_;
  inbound_calls::effects last_effects_;
};

using strings = std::vector<std::string>;

TEST_F(inbound_calls_test, runs_calls_for_different_keys_concurrently) {
  receive(caller_ann, 1, make_call_for_key("a"));
  receive(caller_ann, 2, make_call_for_key("b"));
  start_ready_calls();
  EXPECT_EQ(started_keys(), (strings{"a", "b"}));
}

TEST_F(inbound_calls_test, runs_calls_for_one_key_sequentially) {
  receive(caller_ann, 1, make_call_for_key("a"));
  receive(caller_bob, 1, make_call_for_key("a"));
  start_ready_calls();
  const auto first = only_started_call();
  ASSERT_TRUE(first);
  calls_.complete_call(first, {shared_bytes{"done"}}, 5);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::none);
  ASSERT_TRUE(only_started_call());
  EXPECT_EQ(started_calls_.front().caller, caller_bob);
}

TEST_F(inbound_calls_test, starts_the_next_call_early_when_the_key_is_unblocked) {
  receive(caller_ann, 1, make_call_for_key("a"));
  receive(caller_ann, 2, make_call_for_key("a"));
  receive(caller_ann, 3, make_call_for_key("a"));
  start_ready_calls();
  const auto first = only_started_call();
  calls_.unblock_key(first);
  calls_.unblock_key(first); // Idempotent: only one more call starts.
  start_ready_calls();
  const auto second = only_started_call();
  ASSERT_TRUE(second);
  calls_.complete_call(first, {}, 2);
  start_ready_calls();
  EXPECT_FALSE(only_started_call()) << "the third one waits for the second";
  calls_.complete_call(second, {}, 3);
  start_ready_calls();
  EXPECT_TRUE(only_started_call());
}

TEST_F(inbound_calls_test, refuses_calls_for_shards_it_does_not_own) {
  auto other_shard = make_call_for_key("a");
  other_shard.shard_number = 8;
  auto other_token = make_call_for_key("a", 2);
  other_token.fencing_token = revision{69};
  receive(caller_ann, 1, other_shard);
  receive(caller_ann, 2, other_token);
  receive(caller_bob, 3, make_call_for_key("a"), lease_expiry_ms);
  start_ready_calls();
  EXPECT_EQ(refused_call_ids(), (ids{1, 2, 3}));
  EXPECT_TRUE(started_keys().empty());
}

/// The shard is given up, or the lease expires, while `on_begin` is still running.
TEST_F(inbound_calls_test, refuses_calls_for_a_shard_lost_during_on_begin) {
  calls_.prepare_shard(8, revision{80});
  calls_.on_shard_lost(8);
  calls_.activate_shard(8, revision{80});
  calls_.prepare_shard(9, revision{90});
  calls_.set_lease_valid_until(0);
  calls_.set_lease_valid_until(lease_expiry_ms);
  calls_.activate_shard(9, revision{90});
  for (const std::uint32_t number : {8U, 9U}) {
    auto late = make_call_for_key("a");
    late.shard_number = number;
    late.fencing_token = revision{10 * std::uint64_t{number}};
    receive(caller_ann, number, late, 6);
  }
  start_ready_calls();
  EXPECT_EQ(refused_call_ids(), (ids{8, 9}));
}

TEST_F(inbound_calls_test, refuses_the_rest_of_a_round_so_that_it_stays_in_order) {
  receive(caller_ann, 1, make_call_for_key("a", 1), lease_expiry_ms);
  calls_.set_lease_valid_until(2 * lease_expiry_ms); // The lease was renewed after all.
  receive(caller_ann, 2, make_call_for_key("a", 1), lease_expiry_ms);
  receive(caller_bob, 1, make_call_for_key("b", 1));
  start_ready_calls();
  EXPECT_EQ(refused_call_ids(), (ids{1, 2}));
  EXPECT_EQ(started_keys(), strings{"b"}) << "others have rounds of their own";
  receive(caller_ann, 1, make_call_for_key("a", 2));
  receive(caller_ann, 2, make_call_for_key("a", 2));
  start_ready_calls();
  EXPECT_EQ(started_keys(), strings{"a"});
}

TEST_F(inbound_calls_test, lets_running_calls_finish_before_a_hand_off) {
  receive(caller_ann, 1, make_call_for_key("a"));
  receive(caller_ann, 2, make_call_for_key("a"));
  start_ready_calls();
  const auto running = only_started_call();
  calls_.drain(0, stop_reason::rebalance, 5);
  start_ready_calls();
  EXPECT_EQ(refused_call_ids(), ids{2}) << "it finds the next holder";
  EXPECT_FALSE(is_drained());
  calls_.complete_call(running, {shared_bytes{"done"}}, 6);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::none);
  EXPECT_TRUE(is_drained());
}

TEST_F(inbound_calls_test, fails_running_calls_when_the_shard_is_lost) {
  receive(caller_ann, 1, make_call_for_key("a"));
  start_ready_calls();
  const auto running = only_started_call();
  calls_.drain(0, stop_reason::shard_lost, 5);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::outcome_unknown);
  calls_.complete_call(running, {shared_bytes{"done"}}, 6);
  start_ready_calls();
  EXPECT_TRUE(last_effects_.replies.empty());
}

TEST_F(inbound_calls_test, withholds_the_reply_after_its_lease_expires) {
  receive(caller_ann, 1, make_call_for_key("a"));
  start_ready_calls();
  calls_.complete_call(only_started_call(), {shared_bytes{"done"}}, lease_expiry_ms);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::outcome_unknown);
}

/// Another process may have owned the shard between the two leases.
TEST_F(inbound_calls_test, withholds_the_reply_to_a_call_from_an_earlier_lease) {
  receive(caller_ann, 1, make_call_for_key("a"));
  start_ready_calls();
  const auto running = only_started_call();
  calls_.drain(0, stop_reason::rebalance, 5); // The hand-off waits for the call.
  calls_.set_lease_valid_until(0);            // The lease expires meanwhile.
  calls_.set_lease_valid_until(2 * lease_expiry_ms);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::outcome_unknown);
  calls_.complete_call(running, {shared_bytes{"done"}}, 6);
  start_ready_calls();
  EXPECT_TRUE(last_effects_.replies.empty());
}

TEST_F(inbound_calls_test, drops_the_calls_of_a_disconnected_caller) {
  receive(caller_bob, 1, make_call_for_key("a"));
  receive(caller_ann, 1, make_call_for_key("a"));
  receive(caller_bob, 2, make_call_for_key("a"));
  start_ready_calls();
  const auto running = only_started_call();
  calls_.on_disconnect(caller_bob);
  calls_.complete_call(running, {}, 1);
  start_ready_calls();
  EXPECT_TRUE(last_effects_.replies.empty());
  ASSERT_TRUE(only_started_call());
  EXPECT_EQ(started_calls_.front().caller, caller_ann);
  calls_.complete_call(only_started_call(), {}, 2);
  start_ready_calls();
  EXPECT_TRUE(started_keys().empty());
  EXPECT_EQ(calls_.in_flight_count(), 0U);
}

TEST_F(inbound_calls_test, does_not_start_an_expired_call) {
  receive(caller_ann, 1, make_call_for_key("a"));
  receive(caller_ann, 2, make_call_for_key("a"));
  auto patient = make_call_for_key("a");
  patient.timeout_ms = 5'000;
  receive(caller_ann, 3, patient);
  start_ready_calls();
  calls_.complete_call(only_started_call(), {}, 1'000);
  start_ready_calls(1'000);
  ASSERT_EQ(last_effects_.replies.size(), 2U);
  EXPECT_EQ(std::get<error>(last_effects_.replies.back().message.content.content).code,
            errc::deadline_exceeded);
  EXPECT_TRUE(refused_call_ids().empty()) << "it would come back behind the third one";
  EXPECT_EQ(started_keys(), strings{"a"});
}

TEST_F(inbound_calls_test, rejects_calls_beyond_the_memory_budget) {
  receive(caller_ann, 1, make_call_for_key("a"));
  auto big = make_call_for_key("a");
  big.input = shared_bytes{std::string(limits::calls_in_flight_bytes_max / 2, 'x')};
  receive(caller_ann, 2, big);
  receive(caller_ann, 3, big);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::overloaded);
  EXPECT_TRUE(refused_call_ids().empty()) << "a refusal would delay the caller's other keys";
}

TEST_F(inbound_calls_test, reports_the_keys_of_stuck_calls) {
  receive(caller_ann, 1, make_call_for_key("a"), 100);
  start_ready_calls(100);
  EXPECT_TRUE(calls_.keys_of_stuck_calls(149).empty());
  EXPECT_EQ(calls_.keys_of_stuck_calls(150), strings{"a"});
}

TEST_F(inbound_calls_test, bounds_each_mailbox_and_still_serves_other_keys) {
  for (std::uint64_t id = 1; id <= mailbox_max + 1; ++id)
    receive(caller_ann, id, make_call_for_key("hot"));
  receive(caller_ann, 9, make_call_for_key("cold"));
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::overloaded);
  EXPECT_EQ(started_keys(), (strings{"hot", "cold"}));
  calls_.tick(calls_.due_ms());
  EXPECT_EQ(calls_.counts().queued, 0U) << "calls also expire behind a stuck handler";
  EXPECT_EQ(calls_.counts().expired_total, mailbox_max - 1);
}

TEST_F(inbound_calls_test, rejects_a_call_with_another_count_or_in_the_wrong_shard) {
  auto other_count = make_call_for_key("a");
  other_count.shard_count = 12;
  receive(caller_ann, 1, other_count);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::invalid_argument);
  calls_.prepare_shard(1, revision{70});
  calls_.activate_shard(1, revision{70});
  auto without_count = make_call_for_key("a");
  without_count.shard_number = 1;
  receive(caller_ann, 2, without_count);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::invalid_argument);
  EXPECT_TRUE(started_keys().empty());
}

TEST_F(inbound_calls_test, abandons_unanswered_calls_but_waits_for_executing_handlers) {
  receive(caller_ann, 1, make_call_for_key("long poll"));
  receive(caller_ann, 2, make_call_for_key("blocking"));
  start_ready_calls();
  const auto blocking = started_calls_.at(1).id;
  calls_.on_handler_returned(started_calls_.at(0).id);
  calls_.drain(0, stop_reason::rebalance, 0);
  EXPECT_EQ(calls_.due_ms(), callback_timeout_ms / 2);
  calls_.tick(callback_timeout_ms / 2);
  start_ready_calls();
  EXPECT_EQ(reply_code(), errc::outcome_unknown);
  EXPECT_FALSE(is_drained());
  calls_.on_handler_returned(blocking);
  start_ready_calls();
  EXPECT_TRUE(is_drained());
}

} // namespace
} // namespace quorate::calls
