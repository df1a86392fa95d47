// A call by gRPC, whatever its method: its messages are bytes.
#pragma once

#include "etcd/rpc/outcome.hpp"
#include "web/identity.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::web {

class task_queue;

} // namespace quorate::web

namespace quorate::etcd {

class grpc_connection;

struct grpc_request {
  std::string method;        ///< `/package.Service/Method`.
  bool needs_leader = false; ///< The client has sent the metadata `hasleader`.
  web::peer from;
  std::string token{};
  /// When the client gives up, by `grpc-timeout`.
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
};

/// Sends the responses of a call. Destroyed before `end` or `answer`, it resets the call, so that
/// the client sees that something is missing.
///
/// Thread safety: all methods may be called from any thread, and none of them waits. Callbacks are
/// called on the server's thread; after `server::stop` they are dropped.
class grpc_exchange {
public:
  grpc_exchange(std::shared_ptr<web::task_queue> calls, std::weak_ptr<grpc_connection> connection,
                std::int32_t call, grpc_request request);
  grpc_exchange(const grpc_exchange&) = delete;
  grpc_exchange& operator=(const grpc_exchange&) = delete;
  ~grpc_exchange();

  const grpc_request& request() const noexcept {
    return request_;
  }

  /// Whether the server has room for a call that lasts for as long as its client likes. Only to be
  /// called by the `grpc_handler`, on the server's thread.
  bool try_keep_open();

  /// One message, as `framed` makes it. `on_sent` is called when the system has taken it, which is
  /// late if the client doesn't read; send the next one then. False: the client has gone.
  void send(std::string message, std::function<void(bool arrived)> on_sent);
  void finish(outcome result);
  /// Sends the only message, and ends the call.
  void respond(std::string message);

  /// Runs the task on the server's thread, behind all bytes that have arrived by now: requests that
  /// go to the store together cost less.
  void post(std::function<void()> task);

private:
  const std::shared_ptr<web::task_queue> server_tasks_;
  const std::weak_ptr<grpc_connection> connection_;
  const std::int32_t stream_id_;
  const grpc_request request_;
  std::atomic<bool> complete_{false};
};

using grpc_exchange_ptr = std::shared_ptr<grpc_exchange>;

/// Gets what the client sends in a call, on the server's thread.
class grpc_listener {
public:
  virtual ~grpc_listener() = default;

  /// Any part of the messages.
  virtual void on_data(std::string_view bytes) = 0;
  /// The client sends nothing more.
  virtual void on_half_close() = 0;
  /// The call was answered, or cancelled by its client. Nothing is called any more.
  virtual void on_closed() = 0;
};

/// Called for each new call. Null: there is no such method.
using grpc_handler = std::function<std::shared_ptr<grpc_listener>(const grpc_exchange_ptr&)>;

} // namespace quorate::etcd
