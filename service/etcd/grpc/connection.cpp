#include "service/etcd/grpc/connection.hpp"

#include "runtime/base/private_boost.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <utility>

namespace quorate::etcd {

namespace {

/// Maximum output buffered for a client that does not read. Each stream buffers one additional
/// message.
constexpr std::size_t output_bytes_max = std::size_t{64} << 10;

} // namespace

grpc_connection::grpc_connection(web::server_context& server, web::http2_handoff handoff,
                                 const grpc_handler& on_rpc)
  : server_(server),
    socket_(server.loop, std::move(handoff.socket)),
    channel_(std::move(handoff.channel)),
    on_rpc_(on_rpc),
    initial_input_(std::move(handoff.received)),
    session_([this](std::int32_t stream_id, grpc_request request) {
      return start_rpc(stream_id, std::move(request));
    }) {
  // nop
}

std::shared_ptr<grpc_connection> grpc_connection::self() {
  return std::static_pointer_cast<grpc_connection>(shared_from_this());
}

std::shared_ptr<grpc_listener> grpc_connection::start_rpc(std::int32_t stream_id,
                                                          grpc_request request) {
  if (const auto* secure = channel_.tls_session(); secure != nullptr)
    request.sender = web::peer_from_certificate(secure->peer(), server_.options.external_ca);
  return on_rpc_(std::make_shared<grpc_exchange>(server_.tasks, server_.memory, self(), stream_id,
                                                 std::move(request)));
}

void grpc_connection::read_available() {
  if (is_closed_)
    return;
  const auto alive = self();
  if (!socket_.is_open()) // The OS refused to poll another socket.
    return close();
  auto received = std::exchange(initial_input_, {});
  if (channel_.receive(received) == web::channel::io_progress::connection_failed) {
    channel_.flush(); // Sends any pending TLS alert.
    return close();
  }
  const bool is_valid = session_.receive(received);
  flush();
  if (!is_valid || channel_.is_input_closed())
    return close();
  update_eviction_state();
  wait_to_read();
}

bool grpc_connection::try_reserve_long_lived_slot() {
  long_lived_slot_denied_ = !server_.connections.try_reserve_long_lived_slot(*this);
  return !long_lived_slot_denied_;
}

/// Marks a connection without RPCs as evictable. A full server first evicts connections that were
/// denied a long-lived slot.
void grpc_connection::update_eviction_state() {
  const auto idle = long_lived_slot_denied_ ? web::connection_state::closing
                                            : web::connection_state::idle;
  const auto busy = state() == web::connection_state::long_lived ? state()
                                                                 : web::connection_state::handling;
  const auto next = session_.open_rpc_count() > 0 ? busy : idle;
  if (next != state())
    server_.connections.set_state(*this, next);
}

void grpc_connection::close() {
  if (is_closed_)
    return;
  const auto alive = self();
  is_closed_ = true;
  if (socket_.is_open()) {
    session_.send_goaway(); // The GOAWAY frame is sent after the responses that are already queued.
    channel_.send(session_.take_output(output_bytes_max));
    channel_.flush();
  }
  server_.connections.remove(*this);
  socket_.close();
  channel_.discard_output();
  session_.close();
}

bool grpc_connection::is_stalled(const web::stall_cutoffs& cutoffs) const {
  return session_.has_stalled_rpc(cutoffs);
}

void grpc_connection::wait_to_read() {
  if (!is_closed_)
    socket_.when_readable([me = self()] { me->read_available(); });
}

void grpc_connection::wait_to_write() {
  if (!is_closed_)
    socket_.when_writable([me = self()] { me->flush(); });
}

void grpc_connection::send(std::int32_t stream_id, std::string message,
                           std::function<void(bool arrived)> on_sent,
                           web::byte_reservation reserved) {
  session_.send(stream_id, std::move(message), std::move(on_sent), std::move(reserved));
  schedule_flush();
}

void grpc_connection::finish(std::int32_t stream_id, const outcome& result) {
  session_.finish(stream_id, result);
  schedule_flush();
}

void grpc_connection::reset_stream(std::int32_t stream_id) {
  session_.reset_stream(stream_id);
  schedule_flush();
}

void grpc_connection::resume_input(std::int32_t stream_id) {
  session_.resume_input(stream_id);
  schedule_flush();
}

/// Schedules a flush after the server thread's current tasks, so that ready responses share one
/// write.
void grpc_connection::schedule_flush() {
  if (flush_scheduled_ || socket_.has_pending_write_wait() || is_closed_)
    return;
  flush_scheduled_ = true;
  boost::asio::post(server_.loop, [me = self()] {
    me->flush_scheduled_ = false;
    me->flush();
  });
}

void grpc_connection::flush() {
  if (is_closed_)
    return;
  for (;;) {
    if (!channel_.has_output())
      if (auto more = session_.take_output(output_bytes_max); !more.empty())
        channel_.send(std::move(more));
    if (!channel_.has_output())
      break;
    if (channel_.flush() == web::channel::io_progress::connection_failed)
      return close();
    if (channel_.has_output())
      return wait_to_write();
  }
  if (session_.is_finished())
    return close();
  update_eviction_state();
}

} // namespace quorate::etcd
