// The gRPC protocol state of one connection, built on nghttp2. Consumes and produces bytes without
// doing I/O.
#pragma once

#include "service/etcd/grpc/exchange.hpp"
#include "service/http/transfer_progress.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// Thread safety: not thread-safe. The `rpc_handler`, listeners and `on_sent` run inside the
/// session's methods, and must not re-enter the session.
class grpc_session {
public:
  /// Called with the stream id of each new RPC. Returns null for an unknown method.
  using rpc_handler = std::function<std::shared_ptr<grpc_listener>(std::int32_t call,
                                                                   grpc_request)>;

  explicit grpc_session(rpc_handler on_rpc);
  grpc_session(const grpc_session&) = delete;
  grpc_session& operator=(const grpc_session&) = delete;
  ~grpc_session();

  /// Processes input. Returns false on an HTTP/2 protocol error; `take_output` then returns the
  /// error frame for the client.
  bool receive(std::string_view bytes);
  /// Returns pending output, if any. The result may exceed `bytes` by one frame.
  std::string take_output(std::size_t bytes);
  /// Returns whether both sides have finished sending.
  bool is_finished() const noexcept;
  std::size_t open_rpc_count() const noexcept;
  /// Returns whether an RPC holds a share of a byte budget for a transfer that has stalled.
  bool has_stalled_rpc(const web::stall_cutoffs& cutoffs) const;

  // These methods queue output for an RPC, and have no effect once it is closed.
  void send(std::int32_t stream_id, std::string message, std::function<void(bool arrived)> on_sent,
            web::byte_reservation reserved = {});
  void finish(std::int32_t stream_id, const outcome& result);
  void reset_stream(std::int32_t stream_id);
  /// Opens the stream's flow-control window after its listener has stopped waiting for the budget.
  void resume_input(std::int32_t stream_id);

  /// Tells the client that no new calls are accepted.
  void send_goaway();

  /// Closes all RPCs after the client has disconnected.
  void close();

private:
  class state;
  const std::unique_ptr<state> state_;
};

} // namespace quorate::etcd
