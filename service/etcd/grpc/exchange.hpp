// The server's handle to one gRPC call. It works for any method, because it treats messages as raw
// bytes.
#pragma once

#include "service/etcd/rpc/outcome.hpp"
#include "service/http/identity.hpp"
#include "service/http/port_memory.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::etcd {

class grpc_connection;

struct grpc_request {
  std::string method; ///< `/package.Service/Method`.
  /// True if the client sent the `hasleader` metadata, which requires the member to have a leader.
  bool needs_leader = false;
  web::peer sender;
  std::string token{};
  /// The client's deadline, from the `grpc-timeout` header.
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
};

/// Sends the responses of an RPC. If destroyed before `finish` or `respond`, it resets the stream
/// so that the client sees a failure.
///
/// Thread safety: all methods are thread-safe and non-blocking. Callbacks run on the server's
/// thread, and are dropped after `server::stop`.
class grpc_exchange {
public:
  grpc_exchange(std::shared_ptr<web::task_queue> server_tasks,
                std::shared_ptr<web::port_memory> memory, std::weak_ptr<grpc_connection> connection,
                std::int32_t stream_id, grpc_request request);
  grpc_exchange(const grpc_exchange&) = delete;
  grpc_exchange& operator=(const grpc_exchange&) = delete;
  ~grpc_exchange();

  const grpc_request& request() const noexcept {
    return request_;
  }

  /// Reserves a slot for a long-lived stream; returns false if none is free. Call only from the
  /// `grpc_handler`, on the server's thread.
  bool try_reserve_long_lived_slot();

  /// Sends a message built by `frame_message`. Wait for `on_sent` before sending the next, so that
  /// a slow client causes backpressure. `on_sent(false)` means that the client disconnected.
  void send(std::string message, std::function<void(bool arrived)> on_sent);
  void finish(outcome result);
  /// Sends a single response and completes the RPC. If the response budget is exhausted, fails the
  /// RPC with `unavailable` instead.
  void respond(std::string message);

  const std::shared_ptr<web::port_memory>& memory() const noexcept {
    return memory_;
  }
  /// Lets the client send the rest of a large request. Call only on the server's thread, after the
  /// listener's `input_state` has changed from `waiting`.
  void resume_input();

  /// Runs `task` on the server's thread once the input received so far has been processed, so that
  /// requests reach the store in batches.
  void post(std::function<void()> task);

private:
  const std::shared_ptr<web::task_queue> server_tasks_;
  const std::shared_ptr<web::port_memory> memory_;
  const std::weak_ptr<grpc_connection> connection_;
  const std::int32_t stream_id_;
  const grpc_request request_;
  std::atomic<bool> is_finished_{false};
};

using grpc_exchange_ptr = std::shared_ptr<grpc_exchange>;

/// How an RPC's input uses the port's request budget.
enum class grpc_input_state : std::uint8_t {
  idle,     ///< No share of the budget depends on further input.
  waiting,  ///< A message waits for the budget, so the stream's flow-control window stays closed.
  receiving ///< The RPC holds a share of the budget, and needs further input to release that share.
};

/// Receives the client's side of an RPC, on the server's thread.
class grpc_listener {
public:
  virtual ~grpc_listener() = default;

  /// Receives bytes, which need not align with message boundaries.
  virtual void on_data(std::string_view bytes) = 0;
  /// Called when the client has finished sending.
  virtual void on_half_close() = 0;
  /// Called last, when the RPC has completed or the client has cancelled it.
  virtual void on_closed() = 0;

  virtual grpc_input_state input_state() const {
    return grpc_input_state::idle;
  }
  /// Returns whether the request is a single message that is charged to the budget as a whole, so
  /// that the stream's window may grow to the size of that message.
  virtual bool is_unary() const {
    return false;
  }
};

/// Called for each new RPC. Returns null for an unknown method.
using grpc_handler = std::function<std::shared_ptr<grpc_listener>(const grpc_exchange_ptr&)>;

} // namespace quorate::etcd
