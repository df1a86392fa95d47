// Checks that short-lived etcd clients leak no memory in the node.
#include "tests/web/growth.hpp"

#include "quorate/etcd.hpp"
#include "quorate/node.hpp"
#include "etcd/proto/rpc.pb.h"
#include "tests/etcd/front/grpc_client.hpp"
#include "tests/network/network.hpp"
#include "tests/support/http_client.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace quorate::etcd {

namespace {

namespace pb = ::etcdserverpb;

/// Allowed memory growth per RPC. A leaked RPC, watch or connection would take more than this.
constexpr std::size_t growth_per_rpc_bytes_max = 300;
/// Allowed memory growth per iteration that writes. It is higher because the Raft log retains
/// recent writes, and each lease takes two entries.
constexpr std::size_t growth_per_write_bytes_max = 1'500;

struct etcd_server_memory : testing::Test {
  std::vector<node> nodes = network::joined_nodes(1);
  result<server> etcd_server = start_etcd_server();

  result<server> start_etcd_server() {
    server_options options;
    options.listen = "127.0.0.1:0";
    return server::start(nodes[0], options);
  }

  /// Runs `use` on new connections, then on one shared connection. The second run stays below 500
  /// iterations, because HTTP/2 closes a connection after a burst of 1,000 resets.
  template <class Client>
  void expect_no_leak(std::size_t bytes_each_max, const std::function<bool(Client&)>& use) {
    ASSERT_TRUE(etcd_server);
    EXPECT_TRUE(web::does_not_leak(500, bytes_each_max,
                                   [&] {
                                     Client client{etcd_server->address()};
                                     EXPECT_TRUE(use(client));
                                   }))
      << "with new connections";
    Client client{etcd_server->address()};
    EXPECT_TRUE(web::does_not_leak(400, bytes_each_max, [&] { EXPECT_TRUE(use(client)); }))
      << "with one connection";
  }
};

TEST_F(etcd_server_memory, unary_rpcs_do_not_leak) {
  expect_no_leak<grpc_client>(growth_per_rpc_bytes_max, [](grpc_client& client) {
    pb::RangeRequest x;
    x.set_key("k");
    pb::RangeResponse answer;
    return client.call_unary("/etcdserverpb.KV/Range", x, answer) && answer.has_header();
  });
}

TEST_F(etcd_server_memory, watches_do_not_leak) {
  expect_no_leak<grpc_client>(growth_per_rpc_bytes_max, [](grpc_client& client) {
    pb::WatchRequest x;
    x.mutable_create_request()->set_key("k");
    pb::WatchResponse answer;
    return client.read_first_response("/etcdserverpb.Watch/Watch", x, answer) && answer.created();
  });
}

TEST_F(etcd_server_memory, leases_do_not_leak) {
  expect_no_leak<grpc_client>(growth_per_write_bytes_max, [](grpc_client& client) {
    pb::LeaseGrantRequest grant;
    grant.set_ttl(60);
    pb::LeaseGrantResponse granted;
    if (!client.call_unary("/etcdserverpb.Lease/LeaseGrant", grant, granted))
      return false;
    pb::LeaseKeepAliveRequest renewal;
    renewal.set_id(granted.id());
    pb::LeaseKeepAliveResponse renewed;
    pb::LeaseRevokeRequest end;
    end.set_id(granted.id());
    pb::LeaseRevokeResponse ended;
    return client.read_first_response("/etcdserverpb.Lease/LeaseKeepAlive", renewal, renewed)
           && renewed.ttl() > 0 && client.call_unary("/etcdserverpb.Lease/LeaseRevoke", end, ended);
  });
}

TEST_F(etcd_server_memory, json_requests_do_not_leak) {
  expect_no_leak<web::http_client>(growth_per_rpc_bytes_max, [](web::http_client& client) {
    const auto answer = client.send_request("POST", "/v3/kv/range", R"({"key":"aw=="})");
    return answer && answer->status == 200;
  });
}

TEST_F(etcd_server_memory, json_watches_do_not_leak) {
  ASSERT_TRUE(etcd_server);
  const std::string body = R"({"create_request":{"key":"aw=="}})";
  EXPECT_TRUE(web::does_not_leak(1'000, growth_per_rpc_bytes_max, [&] {
    web::http_client client{etcd_server->address()};
    client.send("POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: "
                + std::to_string(body.size()) + "\r\n\r\n" + body);
    EXPECT_FALSE(client.read_some().empty());
  }));
}

} // namespace

} // namespace quorate::etcd
