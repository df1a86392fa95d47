// Finds the call of each POST to `/v3/kv/range` and the like, and translates its JSON.
#pragma once

#include "etcd/open_streams.hpp"
#include "etcd/pending_calls.hpp"
#include "etcd/protocol.hpp"
#include "etcd/rpc/calls.hpp"
#include "platform/task_thread.hpp"
#include "web/server.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// Thread safety: `answer` may be called from any thread.
class gateway {
public:
  /// They have to outlive it.
  gateway(rpc_service& service, open_streams& streams, platform::task_thread& tasks,
          pending_rpcs& pending);
  gateway(const gateway&) = delete;
  gateway& operator=(const gateway&) = delete;

  /// False: the path isn't one of the gateway's.
  bool handle(const web::exchange_ptr& exchange);

  // -- for `visit_calls` and `visit_streams`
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
  platform::task_thread& tasks_;
  pending_rpcs& pending_rpcs_;
  std::map<std::string, handler, std::less<>> paths_; ///< Without `/v3`.
};

} // namespace quorate::etcd
