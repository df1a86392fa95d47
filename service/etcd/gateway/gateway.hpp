// The JSON gateway: routes POST requests such as `/v3/kv/range` to RPCs, and converts their JSON.
#pragma once

#include "platform/task_pool.hpp"
#include "service/etcd/open_streams.hpp"
#include "service/etcd/pending_rpcs.hpp"
#include "service/etcd/protocol.hpp"
#include "service/etcd/rpc/rpc_service.hpp"
#include "service/http/server.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// Thread safety: `handle` may be called from any thread.
class gateway {
public:
  /// All arguments must outlive the gateway.
  gateway(rpc_service& service, open_streams& streams, platform::task_pool& tasks,
          pending_rpcs& pending);
  gateway(const gateway&) = delete;
  gateway& operator=(const gateway&) = delete;

  /// Handles the request. Returns false if the path does not belong to the gateway.
  bool handle(const web::exchange_ptr& exchange);

  // -- visitor interface for protocol.hpp
  template <class Request, class Response>
  void add_unary(const char* name, const char* path);
  template <class Request, class Response>
  void add_stream(const char* name, const char* path,
                  stream_ptr<Request, Response> (rpc_service::*method)(ready_callback, bool),
                  response_count responses);

private:
  using handler = std::function<void(const web::exchange_ptr&)>;

  rpc_service& service_;
  open_streams& streams_;
  platform::task_pool& tasks_;
  pending_rpcs& pending_rpcs_;
  std::map<std::string, handler, std::less<>> handlers_by_path_; ///< Keyed by the path without
                                                                 ///< `/v3`.
};

} // namespace quorate::etcd
