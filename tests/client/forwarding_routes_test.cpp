// Tests a client that can't connect to the leader: forwarding through another node, and the return
// to a direct connection.
#include "runtime/client/caller.hpp"
#include "runtime/kv/commands.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::client_side {
namespace {

const error connection_refused_error = make_error(errc::unreachable, "Connection refused.");

kv::reply redirect_reply_to(const std::string& address) {
  auto err = make_error(errc::not_leader);
  err.leader = node_id{2};
  err.leader_address = address;
  return err;
}

class caller_with_one_reachable_node : public ::testing::Test {
protected:
  explicit caller_with_one_reachable_node(std::vector<std::string> nodes = {"port"})
    : caller_under_test_(options(std::move(nodes)), base::random{7}) {
    // nop
  }

  static caller_options options(std::vector<std::string> nodes) {
    caller_options x;
    x.nodes = std::move(nodes);
    x.reliable_transport = true;
    return x;
  }

  void submit_read(std::uint64_t id) {
    caller_under_test_.submit(call_id{id}, kv::read_request{"x", kv::consistency::linearizable},
                              now_ms_);
  }

  outgoing_request next_request() {
    for (int i = 0; i < 10; ++i) {
      auto effects = caller_under_test_.take_effects();
      for (auto& x : effects.requests)
        requests_.push_back(std::move(x));
      for (auto& x : effects.finished_calls)
        finished_calls_.push_back(std::move(x));
      if (!requests_.empty()) {
        auto out = std::move(requests_.front());
        requests_.erase(requests_.begin());
        return out;
      }
      const auto due = caller_under_test_.next_due_ms();
      if (!due)
        break;
      now_ms_ = std::max(now_ms_, *due);
      caller_under_test_.tick(now_ms_);
    }
    ADD_FAILURE() << "nobody is asked";
    return {};
  }

  void reply(const outgoing_request& to, reply_content content) {
    caller_under_test_.on_reply(to.attempt_id, std::move(content), now_ms_);
  }

  /// Redirects the caller to an unreachable leader, and returns its next request.
  outgoing_request redirect_to_unreachable_leader() {
    auto first = next_request();
    EXPECT_EQ(first.address, "port");
    reply(first, redirect_reply_to("db1"));
    auto second = next_request();
    EXPECT_EQ(second.address, "db1");
    EXPECT_EQ(second.forward_to, "");
    EXPECT_NE(second.connect_deadline_ms, 0U) << "another node could forward it";
    reply(second, connection_refused_error);
    return next_request();
  }

  caller caller_under_test_;
  std::uint64_t now_ms_ = 1'000;
  std::vector<outgoing_request> requests_;
  std::vector<finished_call> finished_calls_;
};

TEST_F(caller_with_one_reachable_node, forwards_requests_to_an_unreachable_leader) {
  submit_read(1);
  const auto third = redirect_to_unreachable_leader();
  EXPECT_EQ(third.address, "port");
  EXPECT_EQ(third.forward_to, "db1");
  reply(third, kv::reply{kv::read_result{}});
  EXPECT_EQ(caller_under_test_.take_effects().finished_calls.size(), 1U);
  submit_read(2);
  const auto next = next_request();
  EXPECT_EQ(next.address, "port") << "it remembers that";
  EXPECT_EQ(next.forward_to, "db1");
}

TEST_F(caller_with_one_reachable_node, keeps_session_and_sequence_when_retrying_a_forwarded_write) {
  caller_under_test_.submit(call_id{1}, kv::put{"x", "1", {}}, now_ms_);
  reply(redirect_to_unreachable_leader(), kv::reply{kv::session_opened{kv::session_id{40}}});
  const auto write_in = [](const outgoing_request& x) {
    const auto& asked = std::get<kv::request>(x.content);
    return kv::read_write_request(std::get<kv::write_request>(asked)).value();
  };
  const auto first = next_request();
  EXPECT_EQ(first.forward_to, "db1");
  reply(first, make_error(errc::outcome_unknown, "The connection ended."));
  const auto second = next_request();
  EXPECT_EQ(write_in(second).session, kv::session_id{40});
  EXPECT_EQ(write_in(second).sequence, write_in(first).sequence);
}

TEST_F(caller_with_one_reachable_node, returns_to_a_direct_connection_once_it_works) {
  submit_read(1);
  reply(redirect_to_unreachable_leader(), kv::reply{kv::read_result{}});
  now_ms_ += forwarding_routes::backoff_ms_min;
  submit_read(2);
  const auto trial = next_request();
  EXPECT_EQ(trial.address, "db1");
  EXPECT_EQ(trial.forward_to, "");
  const auto call = next_request();
  EXPECT_EQ(call.forward_to, "db1") << "no call waits for the outcome";
  reply(call, kv::reply{kv::read_result{}});
  reply(trial, kv::reply{kv::read_result{}});
  submit_read(3);
  const auto direct = next_request();
  EXPECT_EQ(direct.address, "db1");
  EXPECT_EQ(direct.forward_to, "");
}

TEST_F(caller_with_one_reachable_node, follows_a_change_between_unreachable_leaders) {
  submit_read(1);
  reply(redirect_to_unreachable_leader(), redirect_reply_to("db2"));
  auto next = next_request();
  EXPECT_EQ(next.address, "db2");
  reply(next, connection_refused_error);
  next = next_request();
  EXPECT_EQ(next.address, "port");
  EXPECT_EQ(next.forward_to, "db2");
  reply(next, make_error(errc::unreachable, "db2 is dead."));
  next = next_request();
  EXPECT_EQ(next.address, "port");
  EXPECT_EQ(next.forward_to, "") << "the node there is asked who leads now";
}

TEST_F(caller_with_one_reachable_node, forwards_snapshot_requests_to_the_required_node) {
  caller_under_test_.submit(call_id{1},
                            kv::store_request{kv::image_request{kv::image_id{7}, "", 0}}, now_ms_);
  reply(next_request(), kv::store_reply{kv::image_part{}});
  caller_under_test_.submit(
    call_id{2}, kv::store_request{kv::image_request{kv::image_id{7}, "db3", 100}}, now_ms_);
  const auto direct = next_request();
  EXPECT_EQ(direct.address, "db3");
  reply(direct, connection_refused_error);
  const auto second = next_request();
  EXPECT_EQ(second.address, "port");
  EXPECT_EQ(second.forward_to, "db3");
}

class caller_with_two_reachable_nodes : public caller_with_one_reachable_node {
protected:
  caller_with_two_reachable_nodes() : caller_with_one_reachable_node({"port", "other"}) {
    // nop
  }
};

TEST_F(caller_with_two_reachable_nodes, switches_forwarder_when_the_first_dies) {
  submit_read(1);
  const auto third = redirect_to_unreachable_leader();
  EXPECT_EQ(third.address, "port");
  caller_under_test_.on_disconnect("port", now_ms_);
  auto next = next_request();
  while (next.address != "other") { // Fail the attempts at "db1" and "port".
    reply(next, connection_refused_error);
    next = next_request();
  }
  reply(next, redirect_reply_to("db1"));
  next = next_request();
  EXPECT_EQ(next.address, "other");
  EXPECT_EQ(next.forward_to, "db1");
}

TEST_F(caller_with_two_reachable_nodes, retries_a_failed_node_if_the_other_knows_no_leader) {
  submit_read(1);
  auto next = next_request();
  for (int i = 0;
       i < 50 && !(next.address == "port" && now_ms_ > 1'000 + forwarding_routes::backoff_ms_min);
       ++i) {
    if (next.address == "port")
      reply(next, connection_refused_error);
    else
      reply(next, kv::reply{make_error(errc::unprovisioned)});
    next = next_request();
  }
  EXPECT_EQ(next.address, "port");
  EXPECT_EQ(next.forward_to, "");
}

} // namespace
} // namespace quorate::client_side
