// Tests how an accepted link charges its buffers to the budgets of its port.
#include "platform/byte_budget.hpp"
#include "runtime/wire/link.hpp"
#include "tests/wire/two_ends.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <variant>

namespace quorate::wire {
namespace {

constexpr std::size_t budgeted_message_bytes = 200'000;

/// Budgets that one message exhausts.
struct small_port_memory final : port_memory {
  memory_reservation try_reserve_input(std::size_t bytes) override {
    return input.try_reserve(bytes);
  }
  memory_reservation reserve_output(std::size_t bytes) override {
    return output.reserve(bytes);
  }
  bool is_input_exhausted() const override {
    return input.is_exhausted();
  }
  bool is_output_exhausted() const override {
    return output.is_exhausted();
  }
  void count_refusal() override {
    ++refusals;
  }

  platform::byte_budget input{budgeted_message_bytes / 2};
  platform::byte_budget output{budgeted_message_bytes / 2};
  int refusals = 0;
};

struct links_of_one_port : testing::Test {
  connection connect(peer_role role = peer_role::client) {
    auto accepted = options_of(node_named("b"), false);
    accepted.memory = memory;
    accepted.timeout_ms = 3'600'000;
    connection ends{options_of(role == peer_role::node ? node_named("a") : somebody(role), true),
                    std::move(accepted)};
    ends.settle();
    return ends;
  }

  static call<kv::request> request_of(std::uint64_t id, std::size_t bytes) {
    return {call_id{id}, kv::read_request{std::string(bytes, 'k')}};
  }

  /// Returns the number of requests that the accepting link has delivered.
  static std::size_t send_request(connection& ends, std::uint64_t id, std::size_t bytes) {
    EXPECT_TRUE(ends.dialer.send(request_of(id, bytes)));
    ends.settle(1'000);
    return ends.answerer.take_messages().size();
  }

  static void send_half_a_request(connection& ends) {
    EXPECT_TRUE(ends.dialer.send(request_of(1, budgeted_message_bytes)));
    ends.answerer.on_bytes_received(ends.dialer.take_output().substr(0, budgeted_message_bytes / 2),
                                    ends.now_ms);
  }

  static void let_stall_timeout_pass(connection& ends) {
    ends.answerer.tick(ends.now_ms);
    ends.answerer.tick(ends.now_ms + link_memory::stall_timeout_ms);
  }

  const std::shared_ptr<small_port_memory> memory = std::make_shared<small_port_memory>();
};

TEST_F(links_of_one_port, refuse_large_requests_until_earlier_requests_are_answered) {
  auto first = connect();
  auto second = connect();
  EXPECT_EQ(send_request(first, 1, budgeted_message_bytes), 1U);
  EXPECT_EQ(send_request(second, 70'000, budgeted_message_bytes), 0U);
  const auto refusal = std::get<call_refused>(second.dialer.take_messages().at(0));
  EXPECT_EQ(refusal.id, call_id{70'000});
  EXPECT_EQ(refusal.why.code, errc::overloaded);
  EXPECT_EQ(memory->refusals, 1);
  EXPECT_EQ(send_request(second, 2, 10'000), 1U) << "small requests have a reserve";
  EXPECT_TRUE(first.answerer.send(call<kv::reply>{call_id{1}, kv::read_result{}}));
  EXPECT_EQ(send_request(second, 3, budgeted_message_bytes), 1U);
}

TEST_F(links_of_one_port, fail_a_shard_call_so_that_no_retry_changes_the_order_of_calls) {
  auto first = connect();
  send_half_a_request(first);
  auto second = connect();
  call<calls::request> large{call_id{5}, {}};
  large.content.key.assign(budgeted_message_bytes, 'k');
  EXPECT_TRUE(second.dialer.send(large));
  second.settle();
  const auto reply = std::get<call<calls::reply>>(second.dialer.take_messages().at(0));
  EXPECT_EQ(reply.id, call_id{5});
  EXPECT_EQ(std::get<error>(reply.content.content).code, errc::overloaded);
}

TEST_F(links_of_one_port, never_refuse_messages_between_nodes) {
  auto client = connect();
  send_half_a_request(client);
  auto peer = connect(peer_role::node);
  EXPECT_TRUE(peer.dialer.send(
    node_mail{"a:7400", std::string(budgeted_message_bytes, 'b'), discover_request{}}));
  peer.settle();
  EXPECT_EQ(peer.answerer.take_messages().size(), 1U);
}

TEST_F(links_of_one_port, close_a_stalled_sender_only_while_the_budget_is_exhausted) {
  auto slow = connect();
  EXPECT_TRUE(slow.dialer.send(request_of(1, 10'000)));
  slow.answerer.on_bytes_received(slow.dialer.take_output().substr(0, 100), slow.now_ms);
  let_stall_timeout_pass(slow);
  EXPECT_EQ(slow.answerer.phase(), link_phase::open);
  auto stalled = connect();
  send_half_a_request(stalled);
  let_stall_timeout_pass(stalled);
  EXPECT_EQ(stalled.answerer.close_reason().code, errc::overloaded);
}

TEST_F(links_of_one_port, refuse_and_then_close_a_peer_that_does_not_read) {
  auto unread = connect();
  unread.answerer.set_queued_bytes(budgeted_message_bytes);
  EXPECT_EQ(send_request(unread, 1, 10), 0U);
  auto other = connect();
  EXPECT_EQ(send_request(other, 1, 10), 1U);
  let_stall_timeout_pass(unread);
  EXPECT_EQ(unread.answerer.close_reason().code, errc::overloaded);
}

} // namespace
} // namespace quorate::wire
