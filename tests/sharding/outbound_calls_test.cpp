// Tests the routing, ordering and completion of outgoing shard calls.
#include "runtime/sharding/calls/outbound_calls.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/sharding/calls/sent_calls.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {
namespace {

class outbound_calls_test : public ::testing::Test {
protected:
  const owner_endpoint owner_n2_{"n2", "host2:1", revision{20}};
  const owner_endpoint owner_n3_{"n3", "host3:1", revision{30}};
  const error closed_error_ = make_error(errc::unreachable, "The other end has closed it.");
  const error refusal_error_ = make_error(errc::unreachable, "Another process holds it.");

  /// Starts a call to shard 7.
  wire::call_id start_call(std::uint64_t until_ms = 1'000, std::uint64_t now_ms = 0,
                           std::optional<calling_shard> from = {}) {
    const auto out = calls_.start({7, "key", "input", until_ms, std::move(from)}, now_ms);
    collect_effects();
    return out ? *out : wire::call_id{};
  }
  void set_owner_and_connect(const owner_endpoint& to, std::uint64_t now_ms = 0) {
    calls_.set_owner(7, to, now_ms);
    calls_.on_connection_opened(to.address, now_ms);
    collect_effects();
  }

  void collect_effects() {
    last_effects_ = calls_.take_effects();
    for (const auto& each : last_effects_.completed_calls)
      outcomes_.emplace(each.id, each.outcome ? errc::none : each.outcome.error().code);
  }
  using ids = std::vector<wire::call_id>;
  ids sent_call_ids() const {
    ids out;
    for (const auto& each : last_effects_.calls_to_send)
      out.push_back(each.message.id);
    return out;
  }
  bool is_complete(wire::call_id which) const {
    return outcomes_.count(which) != 0;
  }

  outbound_calls calls_{{"carts", 1}};
  outbound_calls::effects last_effects_;
  std::map<wire::call_id, errc> outcomes_;
};

TEST_F(outbound_calls_test, moves_unsent_calls_when_the_shard_count_changes) {
  set_owner_and_connect(owner_n2_);
  const auto sent = start_call();
  calls_.set_owner(7, std::nullopt, 0);
  const auto first = start_call();
  const auto second = start_call();
  const sharding::shard_layout layout{128};
  ASSERT_NE(layout.shard_of("key"), 7U);
  calls_.change_layout(layout);
  calls_.set_owner(7, owner_n2_, 0);
  calls_.set_owner(layout.shard_of("key"), owner_n2_, 0);
  collect_effects();
  EXPECT_EQ(outcomes_.at(sent), errc::outcome_unknown);
  ASSERT_EQ(sent_call_ids(), (ids{first, second}));
  const auto& request = last_effects_.calls_to_send.front().message.content;
  EXPECT_EQ(request.shard_number, layout.shard_of("key"));
  EXPECT_EQ(request.shard_count, 128U);
}

TEST_F(outbound_calls_test, fails_unsent_and_new_calls_while_a_refusal_is_set) {
  const auto queued = start_call();
  calls_.set_refusal(make_error(errc::invalid_argument));
  EXPECT_FALSE(start_call());
  EXPECT_EQ(outcomes_.at(queued), errc::invalid_argument);
  calls_.set_refusal({});
  EXPECT_TRUE(start_call());
}

TEST_F(outbound_calls_test, connects_to_the_owner_and_sends_queued_calls_in_order) {
  const auto first = start_call();
  const auto second = start_call();
  calls_.set_owner(7, owner_n2_, 1);
  collect_effects();
  ASSERT_EQ(last_effects_.connections_to_open.size(), 1U);
  EXPECT_EQ(last_effects_.connections_to_open.front().address, owner_n2_.address);
  EXPECT_TRUE(sent_call_ids().empty());
  calls_.on_connection_opened(owner_n2_.address, 2);
  collect_effects();
  EXPECT_EQ(sent_call_ids(), (ids{first, second}));
  EXPECT_EQ(last_effects_.calls_to_send.front().message.content.fencing_token, owner_n2_.token);
  EXPECT_EQ(last_effects_.calls_to_send.front().message.content.timeout_ms, 998U);
}

TEST_F(outbound_calls_test, ignores_a_duplicate_reply) {
  set_owner_and_connect(owner_n2_);
  const auto call = start_call();
  calls_.on_reply(call, {shared_bytes{"done"}}, 5);
  calls_.on_reply(call, {shared_bytes{"again"}}, 6);
  collect_effects();
  ASSERT_EQ(last_effects_.completed_calls.size(), 1U);
  EXPECT_EQ(last_effects_.completed_calls.front().outcome->view(), "done");
  EXPECT_EQ(calls_.in_flight_count(), 0U);
}

TEST_F(outbound_calls_test, does_not_resend_a_call_after_a_disconnect) {
  set_owner_and_connect(owner_n2_);
  const auto call = start_call();
  calls_.on_connection_closed(owner_n2_.address, closed_error_, 5);
  collect_effects();
  EXPECT_EQ(outcomes_.at(call), errc::outcome_unknown);
  calls_.on_connection_opened(owner_n2_.address, 6);
  collect_effects();
  EXPECT_TRUE(sent_call_ids().empty());
}

TEST_F(outbound_calls_test, retries_an_unreachable_owner_until_the_deadline) {
  calls_.set_owner(7, owner_n2_, 0);
  const auto call = start_call();
  calls_.on_connection_closed(owner_n2_.address, closed_error_, 1);
  collect_effects();
  EXPECT_TRUE(last_effects_.connections_to_open.empty()) << "not at once";
  const auto next_ms = calls_.due_ms();
  ASSERT_LT(next_ms, 1'000U);
  calls_.tick(next_ms);
  collect_effects();
  EXPECT_EQ(last_effects_.connections_to_open.size(), 1U);
  calls_.tick(1'000);
  collect_effects();
  EXPECT_EQ(outcomes_.at(call), errc::deadline_exceeded);
}

TEST_F(outbound_calls_test, resends_to_the_new_owner_after_a_move) {
  set_owner_and_connect(owner_n2_);
  const auto call = start_call();
  calls_.on_refused(call, refusal_error_, 1);
  calls_.set_owner(7, {}, 1);
  collect_effects();
  EXPECT_TRUE(sent_call_ids().empty());
  set_owner_and_connect(owner_n3_, 2);
  EXPECT_EQ(sent_call_ids(), ids{call});
  EXPECT_EQ(last_effects_.calls_to_send.front().address, owner_n3_.address);
}

TEST_F(outbound_calls_test, sends_a_refused_round_again_in_order) {
  set_owner_and_connect(owner_n2_);
  const auto first = start_call();
  const auto second = start_call();
  calls_.on_refused(first, refusal_error_, 1);
  const auto third = start_call(1'000, 1);
  EXPECT_TRUE(sent_call_ids().empty()) << "the second one is still under way";
  calls_.on_refused(second, refusal_error_, 2);
  calls_.tick(calls_.due_ms());
  collect_effects();
  EXPECT_EQ(sent_call_ids(), (ids{first, second, third}));
  for (const auto& each : last_effects_.calls_to_send)
    EXPECT_EQ(each.message.content.retry_round, 2U);
}

/// Order must be preserved even if the first refused call expires while later calls are in flight.
TEST_F(outbound_calls_test, keeps_order_when_the_first_refused_call_expires) {
  set_owner_and_connect(owner_n2_);
  const auto first = start_call(50);
  const auto second = start_call();
  calls_.on_refused(first, refusal_error_, 1);
  calls_.tick(50);
  const auto third = start_call(1'000, 50);
  EXPECT_TRUE(is_complete(first));
  ASSERT_EQ(sent_call_ids(), ids{third});
  EXPECT_EQ(last_effects_.calls_to_send.front().message.content.retry_round, 0U) << "only a probe";
  calls_.on_refused(second, refusal_error_, 51);
  calls_.on_refused(third, refusal_error_, 51);
  collect_effects();
  EXPECT_EQ(sent_call_ids(), (ids{second, third}));
}

TEST_F(outbound_calls_test, waits_for_the_old_owners_replies_before_calling_the_new_owner) {
  set_owner_and_connect(owner_n2_);
  const auto first = start_call();
  set_owner_and_connect(owner_n3_, 1);
  const auto second = start_call(1'000, 1);
  EXPECT_TRUE(sent_call_ids().empty());
  calls_.on_reply(first, {}, 2);
  collect_effects();
  EXPECT_EQ(sent_call_ids(), ids{second});
}

TEST_F(outbound_calls_test, distinguishes_sent_and_unsent_calls_on_timeout) {
  set_owner_and_connect(owner_n2_);
  const auto sent_one = start_call(50);
  calls_.set_owner(7, {}, 1);
  const auto waiting_one = start_call(60, 1);
  EXPECT_EQ(calls_.due_ms(), 50U);
  calls_.tick(60);
  collect_effects();
  EXPECT_EQ(outcomes_.at(sent_one), errc::outcome_unknown);
  EXPECT_EQ(outcomes_.at(waiting_one), errc::deadline_exceeded);
}

/// Simulates a paused process, which learns the shard's owner before a tick can expire the call.
TEST_F(outbound_calls_test, does_not_send_an_expired_call) {
  const auto call = start_call(50);
  const auto patient = start_call(500);
  set_owner_and_connect(owner_n2_, 60);
  EXPECT_EQ(outcomes_.at(call), errc::deadline_exceeded);
  EXPECT_EQ(sent_call_ids(), ids{patient});
}

TEST_F(outbound_calls_test, fails_immediately_if_the_owner_accepts_no_calls) {
  calls_.set_owner(7, owner_endpoint{"n2", "", revision{20}}, 0);
  EXPECT_EQ(outcomes_.at(start_call()), errc::unreachable);
}

TEST_F(outbound_calls_test, shortens_the_timeouts_of_a_shard_whose_drain_is_overdue) {
  const calling_shard shard{"carts", 3};
  const auto advance_to = [this](std::uint64_t now_ms) {
    calls_.tick(now_ms);
    collect_effects();
  };
  const auto early = start_call(60'000, 0, shard);
  const auto other = start_call(60'000, 0, calling_shard{"carts", 4});
  calls_.on_drain_started(shard, 15'000);
  EXPECT_EQ(calls_.due_ms(), 15'000U);
  advance_to(15'000);
  EXPECT_FALSE(is_complete(early));
  const auto late = start_call(60'000, 15'600, shard);
  advance_to(16'000);
  EXPECT_TRUE(is_complete(early));
  EXPECT_FALSE(is_complete(late)) << "each call has a timeout of its own";
  advance_to(16'600);
  EXPECT_TRUE(is_complete(late));
  calls_.on_drain_finished(shard);
  const auto next_time = start_call(60'000, 17'000, shard);
  advance_to(19'000);
  EXPECT_FALSE(is_complete(next_time));
  EXPECT_FALSE(is_complete(other));
}

TEST_F(outbound_calls_test, resends_the_calls_that_a_closing_owner_never_read) {
  set_owner_and_connect(owner_n2_);
  const auto answered = start_call();
  const auto running = start_call();
  const auto unread = start_call();
  sent_calls connection;
  for (const auto id : {answered, running, unread})
    connection.on_sent(id);
  connection.on_answered(answered);
  calls_.on_reply(answered, {}, 1);
  for (const auto& each : connection.refuse_unread(2))
    calls_.on_refused(each.id, each.why, 1);
  calls_.on_connection_closed(owner_n2_.address, closed_error_, 1);
  set_owner_and_connect(owner_n3_, 2);
  EXPECT_EQ(outcomes_.at(running), errc::outcome_unknown);
  EXPECT_EQ(sent_call_ids(), ids{unread});
}

TEST_F(outbound_calls_test, fails_all_calls_on_close) {
  set_owner_and_connect(owner_n2_);
  const auto sent_one = start_call();
  calls_.set_owner(7, {}, 1);
  const auto waiting_one = start_call();
  calls_.close(make_error(errc::shutting_down));
  collect_effects();
  EXPECT_EQ(outcomes_.at(sent_one), errc::outcome_unknown);
  EXPECT_EQ(outcomes_.at(waiting_one), errc::shutting_down);
  EXPECT_EQ(calls_.due_ms(), never);
}

TEST_F(outbound_calls_test, limits_the_bytes_in_flight) {
  const shared_bytes half{std::string(limits::calls_in_flight_bytes_max / 2, 'x')};
  EXPECT_TRUE(calls_.start({7, "", half, 1'000, {}}, 0));
  EXPECT_TRUE(calls_.start({7, "", half, 1'000, {}}, 0));
  const auto refused = calls_.start({7, "key", half, 1'000, {}}, 0);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, errc::overloaded);
  calls_.tick(1'000);
  EXPECT_TRUE(calls_.start({7, "key", half, 2'000, {}}, 1'000));
}

TEST_F(outbound_calls_test, keeps_a_reserve_for_other_keys_when_a_hot_key_reaches_the_limit) {
  while (calls_.start({7, "hot", {}, 1'000, {}}, 0))
    ASSERT_LE(calls_.in_flight_count(), limits::calls_in_flight_max + 64);
  EXPECT_GE(calls_.in_flight_count(), limits::calls_in_flight_max);
  EXPECT_TRUE(calls_.start({7, "cold", {}, 1'000, {}}, 0));
}

TEST_F(outbound_calls_test, reports_an_unreachable_owner_and_probes_it_until_it_is_back) {
  calls_.set_owner(7, owner_n2_, 0);
  start_call();
  std::uint64_t now_ms = 0;
  const auto fail_and_retry = [&] {
    if (!last_effects_.connections_to_open.empty())
      calls_.on_connection_closed(owner_n2_.address, closed_error_, now_ms);
    calls_.tick(now_ms = calls_.due_ms());
    collect_effects();
  };
  while (last_effects_.reachability_changes.empty() && now_ms < 20'000)
    fail_and_retry();
  ASSERT_EQ(last_effects_.reachability_changes.size(), 1U);
  EXPECT_FALSE(last_effects_.reachability_changes.front().is_reachable);
  EXPECT_GT(now_ms, outbound_options{}.lease_ttl_ms) << "a crashed process leaves by itself";
  calls_.set_owner(7, owner_n3_, now_ms);
  fail_and_retry();
  EXPECT_EQ(last_effects_.connections_to_open.size(), 1U);
  calls_.on_connection_opened(owner_n2_.address, now_ms);
  collect_effects();
  ASSERT_EQ(last_effects_.reachability_changes.size(), 1U);
  EXPECT_TRUE(last_effects_.reachability_changes.front().is_reachable);
}

} // namespace
} // namespace quorate::calls
