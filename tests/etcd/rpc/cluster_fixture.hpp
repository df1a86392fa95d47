// A test fixture that makes blocking etcd RPCs on a local cluster.
#pragma once

#include "quorate/local_cluster.hpp"
#include "service/etcd/rpc/rpc_service.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <string>
#include <utility>

namespace quorate::etcd {

inline cluster make_local_backend(local_cluster& nodes, const std::string& name,
                                  std::size_t clients = 2) {
  cluster out;
  for (std::size_t i = 0; i < clients; ++i)
    out.clients.push_back(nodes.client());
  out.membership = nodes.membership();
  out.status = [&nodes, name] { return nodes.status(name); };
  out.url = "http://127.0.0.1:2379";
  out.query_client_url = [](const node_record& other) -> result<std::string> {
    return other.name == "n2" ? "http://n2:2379" : std::string{};
  };
  return out;
}

template <class Response>
struct rpc_result {
  outcome status;
  Response response;

  const Response* operator->() const {
    EXPECT_TRUE(status) << status.message;
    return &response;
  }
};

class cluster_fixture : public testing::Test {
public:
  explicit cluster_fixture(std::size_t count = 1)
    : nodes(start(count)),
      service(make_local_backend(nodes, "n1")) {
    // nop
  }

  static local_cluster start(std::size_t count) {
    local_cluster_options options;
    options.nodes = count;
    auto out = local_cluster::start(options);
    EXPECT_TRUE(out && out->wait_for_members(count, std::chrono::seconds{30}));
    return std::move(*out);
  }

  template <class Response, class Request>
  rpc_result<Response> call(const Request& request) {
    return call_endpoint<Response>(service, request);
  }

  template <class Response, class Request>
  static rpc_result<Response> call_endpoint(rpc_service& endpoint, const Request& request) {
    rpc_result<Response> out;
    std::promise<outcome> promise;
    endpoint.handle(request, out.response,
                    [&](outcome result) { promise.set_value(std::move(result)); });
    out.status = promise.get_future().get();
    return out;
  }

  rpc_result<pb::PutResponse> put(const std::string& key, const std::string& value,
                                  std::int64_t lease = 0) {
    pb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    request.set_lease(lease);
    return call<pb::PutResponse>(request);
  }

  rpc_result<pb::RangeResponse> get(const std::string& key, const std::string& end = {}) {
    pb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    return call<pb::RangeResponse>(request);
  }

  local_cluster nodes;
  rpc_service service;
};

} // namespace quorate::etcd
