// Tests RPCs that require a leader, during an election and after the loss of the quorum.
#include "service/etcd/rpc/leader_gate.hpp"

#include "service/etcd/dispatch.hpp"
#include "tests/etcd/rpc/cluster_fixture.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <optional>

namespace quorate::etcd {
namespace {

leader_gate::time_point gate_time(int ms) {
  return leader_gate::time_point{} + std::chrono::milliseconds{ms};
}

bool is_held_by(leader_gate& gate) {
  leader_gate::waiter next = [](const outcome&) {};
  return gate.try_hold(next);
}

TEST(leader_gate, holds_rpcs_until_the_election_ends) {
  leader_gate gate{std::chrono::seconds{1}};
  gate.observe(true, gate_time(0));
  EXPECT_FALSE(is_held_by(gate));
  gate.observe(false, gate_time(60'000)); // The process was paused since the last poll.
  EXPECT_TRUE(is_held_by(gate));
  EXPECT_TRUE(gate.observe(false, gate_time(61'999)).empty());
  EXPECT_EQ(gate.observe(true, gate_time(62'000)).size(), 1U);
  EXPECT_EQ(gate.current(), leader_gate::state::has_leader);
}

TEST(leader_gate, refuses_after_two_election_timeouts_and_closes_streams_after_three) {
  leader_gate gate{std::chrono::seconds{5}};
  gate.observe(false, gate_time(0));
  EXPECT_TRUE(is_held_by(gate));
  EXPECT_EQ(gate.observe(false, gate_time(10'000)).size(), 1U);
  EXPECT_FALSE(is_held_by(gate));
  gate.observe(false, gate_time(14'999));
  EXPECT_EQ(gate.current(), leader_gate::state::refusing);
  gate.observe(false, gate_time(15'000));
  EXPECT_EQ(gate.current(), leader_gate::state::closing_streams);
  gate.observe(true, gate_time(15'001));
  gate.observe(false, gate_time(15'002));
  EXPECT_EQ(gate.current(), leader_gate::state::electing);
}

TEST(leader_gate, bounds_the_number_of_waiting_rpcs) {
  leader_gate gate{std::chrono::seconds{1}};
  for (std::size_t i = 0; i < leader_gate::waiters_max; ++i)
    ASSERT_TRUE(is_held_by(gate));
  EXPECT_FALSE(is_held_by(gate));
}

/// An endpoint of a healthy cluster, whose node reports no leader until `has_leader` is set.
struct etcd_election : cluster_fixture {
  void open_endpoint(std::chrono::milliseconds election_timeout) {
    auto backend = make_local_backend(nodes, "n1");
    backend.election_timeout = election_timeout;
    backend.status = [this] {
      auto status = nodes.status("n1");
      if (status && !has_leader)
        status->leader = {};
      return status;
    };
    endpoint.emplace(std::move(backend));
  }

  std::future<outcome> put_with_required_leader(call_limits limits = {}) {
    request.set_key("k");
    credentials presented;
    presented.needs_leader = true;
    dispatch(*endpoint, presented, std::move(limits), request, response,
             [this](outcome result) { completion.set_value(std::move(result)); });
    return completion.get_future();
  }

  std::atomic<bool> has_leader{false};
  pb::PutRequest request;
  pb::PutResponse response;
  std::promise<outcome> completion;
  std::optional<rpc_service> endpoint;
};

TEST_F(etcd_election, delays_a_request_until_there_is_a_leader) {
  open_endpoint(std::chrono::hours{1});
  auto done = put_with_required_leader();
  EXPECT_EQ(get("k")->count(), 0);
  has_leader = true;
  EXPECT_EQ(done.get().message, "");
  EXPECT_EQ(get("k")->count(), 1);
}

TEST_F(etcd_election, that_fails_refuses_a_request_without_effect) {
  open_endpoint(std::chrono::milliseconds{50});
  EXPECT_EQ(put_with_required_leader().get().message, "etcdserver: no leader");
  EXPECT_EQ(get("k")->count(), 0);
}

TEST_F(etcd_election, drops_a_request_whose_client_has_given_up) {
  open_endpoint(std::chrono::hours{1});
  const auto abandoned = std::make_shared<std::atomic<bool>>(false);
  call_limits limits;
  limits.abandoned = abandoned;
  auto done = put_with_required_leader(limits);
  *abandoned = true;
  has_leader = true;
  EXPECT_FALSE(done.get());
  EXPECT_EQ(get("k")->count(), 0);
}

TEST_F(etcd_election, does_not_delay_a_shutdown) {
  open_endpoint(std::chrono::hours{1});
  auto done = put_with_required_leader();
  endpoint.reset();
  EXPECT_EQ(done.get().message, "etcdserver: server stopped");
}

} // namespace
} // namespace quorate::etcd
