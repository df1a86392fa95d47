// Routes gRPC calls to their handlers, and parses and serializes their messages. `grpc_connection`
// implements the transport.
#pragma once

#include "platform/task_pool.hpp"
#include "service/etcd/grpc/exchange.hpp"
#include "service/etcd/grpc/messages.hpp"
#include "service/etcd/grpc/rpc_counts.hpp"
#include "service/etcd/open_streams.hpp"
#include "service/etcd/pending_rpcs.hpp"
#include "service/etcd/protocol.hpp"
#include "service/etcd/rpc/rpc_service.hpp"

#include <functional>
#include <memory>
#include <string>
#include <unordered_map>

namespace quorate::etcd {

/// Thread safety: `handle` must be called on the server's thread.
class grpc_server {
public:
  /// All arguments must outlive the server.
  grpc_server(rpc_service& service, open_streams& streams, platform::task_pool& tasks,
              pending_rpcs& pending);

  /// Starts an RPC and returns its listener, or null for an unknown method.
  std::shared_ptr<grpc_listener> handle(const grpc_exchange_ptr& exchange) const;

  const rpc_counts& rpc_counters() const noexcept {
    return rpc_counters_;
  }

  // -- visitor interface for protocol.hpp
  template <class Request, class Response>
  void add_unary(const char* name, const char* path);
  template <class Request, class Response>
  void add_stream(const char* name, const char* path,
                  stream_ptr<Request, Response> (rpc_service::*method)(ready_callback, bool),
                  response_count responses);

private:
  rpc_service& service_;
  open_streams& streams_;
  platform::task_pool& tasks_;
  pending_rpcs& pending_rpcs_;
  rpc_counts rpc_counters_;
  std::unordered_map<std::string, grpc_handler> handlers_by_method_;
};

} // namespace quorate::etcd
