// Tests `server_options::request_bytes_max` with a real node.
#include "quorate/etcd.hpp"
#include "quorate/node.hpp"
#include "etcd/proto/rpc.pb.h"
#include "tests/etcd/front/grpc_client.hpp"
#include "tests/network/network.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::etcd {
namespace {

/// Returns whether a transaction with `count` values of `value_bytes` each is written.
bool writes_values(node& server, std::size_t request_bytes_max, int count,
                   std::size_t value_bytes) {
  server_options options;
  options.listen = "127.0.0.1:0";
  options.request_bytes_max = request_bytes_max;
  const auto port = server::start(server, options);
  EXPECT_TRUE(port);
  ::etcdserverpb::TxnRequest request;
  for (int i = 0; i < count; ++i) {
    auto& put = *request.add_success()->mutable_request_put();
    put.set_key(std::to_string(i));
    put.set_value(std::string(value_bytes, 'v'));
  }
  ::etcdserverpb::TxnResponse response;
  return grpc_client{port->address()}.call_unary("/etcdserverpb.KV/Txn", request, response)
         && response.succeeded();
}

TEST(etcd_request_limit, applies_up_to_the_limits_of_the_store) {
  constexpr std::size_t mib = std::size_t{1} << 20;
  auto nodes = network::joined_nodes(1);
  EXPECT_TRUE(writes_values(nodes[0], 1'000, 1, 900));
  EXPECT_FALSE(writes_values(nodes[0], 1'000, 1, 1'000));
  EXPECT_FALSE(writes_values(nodes[0], server_options{}.request_bytes_max, 1, 1'900'000));
  EXPECT_TRUE(writes_values(nodes[0], 15 * mib, 1, 2 * mib));
  EXPECT_FALSE(writes_values(nodes[0], 15 * mib, 1, 2 * mib + 1));
  EXPECT_TRUE(writes_values(nodes[0], 15 * mib, 8, 15 * mib / 8 - 100));
}

} // namespace
} // namespace quorate::etcd
