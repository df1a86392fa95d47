// A gRPC client connection, with or without TLS. Used only on the server's thread.
#pragma once

#include "platform/watched_socket.hpp"
#include "service/etcd/grpc/exchange.hpp"
#include "service/etcd/grpc/session.hpp"
#include "service/http/channel.hpp"
#include "service/http/http2_handoff.hpp"
#include "service/http/server_context.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace quorate::etcd {

class grpc_connection final : public web::connection_base {
public:
  grpc_connection(web::server_context& server, web::http2_handoff handoff,
                  const grpc_handler& on_rpc);

  void read_available() override;
  void close() override;
  bool is_stalled(const web::stall_cutoffs& cutoffs) const override;

  // These methods queue output for one RPC; the output of all RPCs is flushed together.
  void send(std::int32_t stream_id, std::string message, std::function<void(bool arrived)> on_sent,
            web::byte_reservation reserved);
  void finish(std::int32_t stream_id, const outcome& result);
  void reset_stream(std::int32_t stream_id);
  void resume_input(std::int32_t stream_id);
  bool try_reserve_long_lived_slot();

private:
  std::shared_ptr<grpc_connection> self();
  std::shared_ptr<grpc_listener> start_rpc(std::int32_t stream_id, grpc_request request);
  void update_eviction_state();
  void wait_to_read();
  void wait_to_write();
  void schedule_flush();
  void flush();

  web::server_context& server_;
  platform::watched_socket socket_;
  web::channel channel_;
  const grpc_handler& on_rpc_;
  std::string initial_input_; ///< Bytes that were read before HTTP/2 was detected.
  bool is_closed_ = false;
  bool flush_scheduled_ = false;
  /// True if the connection was denied a slot for long-lived streams.
  bool long_lived_slot_denied_ = false;
  grpc_session session_; ///< Declared last: its listeners may use the members above.
};

} // namespace quorate::etcd
