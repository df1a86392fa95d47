// Tests etcd endpoints on nodes that communicate over real sockets.
#include "service/etcd/rpc/rpc_service.hpp"
#include "tests/etcd/rpc/cluster_fixture.hpp"
#include "tests/network/network.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::etcd {
namespace {

using testing::Contains;
using testing::UnorderedElementsAre;

std::vector<std::string> list_members(rpc_service& service) {
  pb::MemberListResponse response;
  std::promise<outcome> promise;
  service.handle(pb::MemberListRequest{}, response,
                 [&](outcome x) { promise.set_value(std::move(x)); });
  const auto status = promise.get_future().get();
  EXPECT_TRUE(status) << status.message;
  std::vector<std::string> out;
  for (const auto& each : response.members())
    out.push_back(each.name() + ' ' + (each.clienturls().empty() ? "-" : each.clienturls(0)));
  return out;
}

TEST(etcd_endpoints, learn_of_each_other_from_the_nodes) {
  auto all = network::joined_nodes(3);
  rpc_service first{make_node_backend(all[0], "http://one:2379")};
  rpc_service second{make_node_backend(all[1], "http://two:2379")};
  EXPECT_TRUE(wait_until([&] { return list_members(first).size() == 3; }));
  EXPECT_THAT(list_members(first),
              UnorderedElementsAre("n1 http://one:2379", "n2 http://two:2379", "n3 -"))
    << "the third has no endpoint";
  EXPECT_THAT(list_members(second), Contains("n1 http://one:2379"));
}

TEST(etcd_endpoints, report_the_current_term_of_their_node) {
  auto nodes = network::joined_nodes(1);
  auto backend = make_node_backend(nodes[0], "http://one:2379");
  backend.status = [] { return node_status{}; }; // Simulates a stale status.
  pb::PutRequest put;
  put.set_key("k");
  const auto done = [&] {
    rpc_service endpoint{std::move(backend)};
    return cluster_fixture::call_endpoint<pb::PutResponse>(endpoint, put);
  }();
  const auto wanted = nodes[0].status()->current_term;
  ASSERT_TRUE(wanted);
  EXPECT_EQ(done->header().raft_term(), wanted.value);
  const auto source = nodes[0].term_source();
  nodes.clear();
  EXPECT_EQ(source(), wanted) << "after the node's end";
}

TEST(nodes, report_the_urls_of_peers_and_fail_for_a_stopped_peer) {
  auto nodes = network::joined_nodes(2);
  const std::chrono::seconds timeout{60};
  nodes[1].serves("etcd", "http://two:2379");
  const auto found = nodes[0].status_of(nodes[1].address(), timeout);
  ASSERT_TRUE(found) << to_string(found.error());
  EXPECT_EQ(found->name, "n2");
  EXPECT_EQ(served_at(*found, "etcd"), "http://two:2379");
  ASSERT_EQ(found->serves.size(), 1U);
  EXPECT_EQ(served_at(*found, "etc"), "");
  nodes[1].serves("etcd", "");
  EXPECT_EQ(served_at(*nodes[0].status_of(nodes[1].address(), timeout), "etcd"), "");
  EXPECT_EQ(nodes[0].status_of(nodes[0].address(), timeout)->name, "n1");
  const auto gone = nodes[1].address();
  ASSERT_TRUE(nodes[1].stop());
  nodes.pop_back();
  EXPECT_FALSE(nodes[0].status_of(gone, std::chrono::seconds{5}));
}

} // namespace
} // namespace quorate::etcd
