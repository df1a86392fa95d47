// Finds the method of each call by gRPC, and translates its messages. `grpc_connection` speaks gRPC
// itself.
#pragma once

#include "etcd/grpc/call_counts.hpp"
#include "etcd/grpc/exchange.hpp"
#include "etcd/grpc/messages.hpp"
#include "etcd/open_streams.hpp"
#include "etcd/pending_calls.hpp"
#include "etcd/protocol.hpp"
#include "etcd/rpc/calls.hpp"
#include "platform/task_thread.hpp"

#include <functional>
#include <memory>
#include <string>
#include <unordered_map>

namespace quorate::etcd {

/// Thread safety: `answer` is to be called on the server's thread.
class grpc_server {
public:
  /// All of them have to outlive it.
  grpc_server(rpc_service& service, open_streams& streams, platform::task_thread& tasks,
              pending_rpcs& pending);

  /// Null: there is no such method.
  std::shared_ptr<grpc_listener> handle(const grpc_exchange_ptr& exchange) const;

  const rpc_counts& counts() const noexcept {
    return counts_;
  }

  // -- for `visit_calls` and `visit_streams`
  template <class Request, class Response>
  void add_unary(const char* name, const char* path);
  template <class Request, class Response>
  void add_stream(const char* name, const char* path,
                  stream_ptr<Request, Response> (rpc_service::*method)(ready_callback, bool),
                  response_count responses);

private:
  rpc_service& service_;
  open_streams& streams_;
  platform::task_thread& tasks_;
  pending_rpcs& pending_rpcs_;
  const std::shared_ptr<incomplete_messages> messages_ = std::make_shared<incomplete_messages>();
  rpc_counts counts_;
  std::unordered_map<std::string, grpc_handler> methods_;
};

} // namespace quorate::etcd
