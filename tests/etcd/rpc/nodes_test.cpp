// Endpoints of nodes that have sockets of their own, as in several processes.
#include "etcd/rpc/calls.hpp"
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

std::vector<std::string> listed(rpc_service& by) {
  pb::MemberListResponse all;
  std::promise<outcome> promise;
  by.handle(pb::MemberListRequest{}, all, [&](outcome x) { promise.set_value(std::move(x)); });
  const auto status = promise.get_future().get();
  EXPECT_TRUE(status) << status.message;
  std::vector<std::string> out;
  for (const auto& each : all.members())
    out.push_back(each.name() + ' ' + (each.clienturls().empty() ? "-" : each.clienturls(0)));
  return out;
}

TEST(etcd_endpoints, learn_of_each_other_from_the_nodes) {
  auto all = network::joined_nodes(3);
  rpc_service first{cluster_of(all[0], "http://one:2379")};
  rpc_service second{cluster_of(all[1], "http://two:2379")};
  EXPECT_TRUE(network::eventually([&] { return listed(first).size() == 3; }));
  EXPECT_THAT(listed(first),
              UnorderedElementsAre("n1 http://one:2379", "n2 http://two:2379", "n3 -"))
    << "the third has no endpoint";
  EXPECT_THAT(listed(second), Contains("n1 http://one:2379"));
}

TEST(etcd_endpoints, answer_in_the_term_that_their_node_is_in) {
  auto all = network::joined_nodes(1);
  auto backend = cluster_of(all[0], "http://one:2379");
  backend.status = [] { return node_status{}; }; // The last look at the node is older.
  pb::PutRequest put;
  put.set_key("k");
  const auto done = [&] {
    rpc_service endpoint{std::move(backend)};
    return cluster_fixture::call_at<pb::PutResponse>(endpoint, put);
  }();
  const auto wanted = all[0].status()->current_term;
  ASSERT_TRUE(wanted);
  EXPECT_EQ(done->header().raft_term(), wanted.value);
  const auto source = all[0].term_source();
  all.clear();
  EXPECT_EQ(source(), wanted) << "after the node's end";
}

TEST(nodes, say_what_others_serve_and_why_one_does_not_answer) {
  auto all = network::joined_nodes(2);
  const std::chrono::seconds patience{5};
  all[1].serves("etcd", "http://two:2379");
  const auto found = all[0].status_of(all[1].address(), patience);
  ASSERT_TRUE(found) << to_string(found.error());
  EXPECT_EQ(found->name, "n2");
  EXPECT_EQ(served_at(*found, "etcd"), "http://two:2379");
  ASSERT_EQ(found->serves.size(), 1U);
  EXPECT_THAT(found->counters, Contains(testing::Field(&counter::label, "etcd http://two:2379")))
    << "where programs of release 0.2.0 look for it";
  EXPECT_EQ(served_at(*found, "etc"), "");
  all[1].serves("etcd", "");
  EXPECT_EQ(served_at(*all[0].status_of(all[1].address(), patience), "etcd"), "");
  EXPECT_EQ(all[0].status_of(all[0].address(), patience)->name, "n1");
  const auto gone = all[1].address();
  ASSERT_TRUE(all[1].stop());
  all.pop_back();
  EXPECT_FALSE(all[0].status_of(gone, patience));
}

} // namespace
} // namespace quorate::etcd
