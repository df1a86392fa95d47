// gRPC on one connection, as bytes in and bytes out, by nghttp2. No sockets.
#pragma once

#include "etcd/grpc/exchange.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// Thread safety: none. The `call_handler`, listeners and `on_sent` are called from within its
/// methods, and must not call it themselves.
class grpc_session {
public:
  /// Called for each new call, with its number. Null: there is no such method.
  using rpc_handler = std::function<std::shared_ptr<grpc_listener>(std::int32_t call,
                                                                   grpc_request)>;

  explicit grpc_session(rpc_handler on_rpc);
  grpc_session(const grpc_session&) = delete;
  grpc_session& operator=(const grpc_session&) = delete;
  ~grpc_session();

  /// False: the client has broken the rules of HTTP/2. What `output` returns then tells it so.
  bool receive(std::string_view bytes);
  /// The next bytes for the client, up to one frame more than `bytes`; empty: there are none for
  /// now.
  std::string output(std::size_t bytes);
  /// Neither side will send anything more.
  bool is_finished() const noexcept;
  /// How many calls aren't closed.
  std::size_t open_rpc_count() const noexcept;

  // The responses of a call. Without effect once it is closed.
  void send(std::int32_t stream_id, std::string message, std::function<void(bool arrived)> on_sent);
  void finish(std::int32_t stream_id, const outcome& result);
  void reset(std::int32_t stream_id);

  /// Tells the client that no new calls are accepted.
  void send_goaway();

  /// Closes all calls, because the client has gone.
  void close();

private:
  class state;
  const std::unique_ptr<state> state_;
};

} // namespace quorate::etcd
