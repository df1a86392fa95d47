#include "service/http/connection.hpp"

#include "platform/sockets.hpp"
#include "service/http/client_protocol.hpp"
#include "service/http/exchange.hpp"
#include "service/http/http2_handoff.hpp"

#include <algorithm>
#include <utility>

namespace quorate::web {

namespace {

/// The maximum amount of pipelined input that is buffered while a response is pending. At this
/// limit the server stops reading the socket, which also delays noticing a disconnect.
constexpr std::size_t pipelined_bytes_max = std::size_t{64} << 10;

constexpr const char* connection_limit_message =
  "The server can't keep another connection open: the process has reached its limit "
  "of open files.";

constexpr const char* request_budget_message =
  "Too many large requests are in progress at this node. Retry after a backoff.";
constexpr const char* response_budget_message =
  "Too many large responses are unsent at this node. The request may have taken effect.";
constexpr const char* aborted_message =
  "The process stopped before the request completed. The request may have taken effect.";

constexpr std::chrono::milliseconds no_timeout = std::chrono::milliseconds::max();

} // namespace

connection::connection(server_context& context, platform::descriptor socket,
                       std::optional<secure_connection> secure, bool is_at_local_port)
  : context_(context),
    socket_(context.loop, std::move(socket)),
    channel_(socket_.get(), std::move(secure)),
    deadline_(context.loop, [this] { on_timeout(); }),
    is_at_local_port_(is_at_local_port) {
  // nop
}

std::shared_ptr<connection> connection::self() {
  return std::static_pointer_cast<connection>(shared_from_this());
}

void connection::start() {
  if (!socket_.is_open()) // The event loop couldn't register the socket.
    return close();
  set_state(connection_state::idle, context_.options.limits.request_timeout);
  wait_to_read();
}

void connection::set_state(connection_state state, std::chrono::milliseconds timeout) {
  context_.connections.set_state(*this, state);
  if (timeout == no_timeout)
    deadline_.clear();
  else
    deadline_.set(timeout);
}

void connection::on_timeout() {
  if (budget_wait_ != nullptr)
    return send_error_and_close(503, request_budget_message);
  if (is_streaming_ && is_handling_request() && !channel_.has_output() && !heartbeat_.text.empty())
    return send_chunk(request_number_, std::string{heartbeat_.text}, {});
  // An idle keep-alive connection that has had a response doesn't count as timed out.
  if (state() != connection_state::closing
      && (state() != connection_state::idle || request_number_ == 0))
    ++context_.timed_out_connections;
  close();
}

void connection::close() {
  if (is_closed_)
    return;
  const auto alive = self();
  is_closed_ = true;
  context_.connections.remove(*this);
  deadline_.clear();
  socket_.close();
  channel_.discard_output();
  discard_partial_request();
  if (is_handling_request())
    report_disconnect();
}

bool connection::is_stalled(const stall_cutoffs& cutoffs) const {
  return (body_reservation_ != nullptr && body_progress_.is_stalled(cutoffs.request))
         || channel_.is_output_stalled(cutoffs.response);
}

bool connection::needs_drain() const {
  return !is_streaming_ || !is_handling_request();
}

void connection::abort_request() {
  if (!is_handling_request())
    return;
  const auto alive = exchange_.lock();
  report_disconnect(); // Makes the handler abandon the request.
  refuse(request_number_, 503, aborted_message);
}

void connection::report_disconnect() {
  disconnected_at_ = disconnected_at_.value_or(std::chrono::steady_clock::now());
  for (const auto& callback : std::exchange(on_disconnect_, {}))
    callback();
}

// -- waiting

void connection::wait_to_read() {
  const bool has_room = (!is_handling_request() && state() != connection_state::writing)
                        || input_.size() < pipelined_bytes_max;
  if (!is_closed_ && !channel_.is_input_closed() && has_room && budget_wait_ == nullptr)
    socket_.when_readable([me = self()] { me->read_available(); });
}

void connection::wait_to_write() {
  if (is_closed_)
    return;
  socket_.when_writable([me = self()] {
    if (!me->is_closed_)
      me->flush();
  });
}

// -- input

void connection::read_available() {
  if (is_closed_ || budget_wait_ != nullptr)
    return;
  if (!is_http1_ && !channel_.tls_session() && channel_.is_established()) {
    const auto protocol = context_.options.accept_http2 ? detect_protocol(socket_.get())
                                                        : client_protocol::http_1;
    if (protocol == client_protocol::http_2)
      return hand_off_http2();
    is_http1_ = protocol == client_protocol::http_1;
  }
  if (is_http1_ || !channel_.is_established())
    receive();
  wait_to_read();
}

void connection::receive() {
  const auto progress = channel_.receive(input_);
  if (progress == channel::io_progress::connection_failed) {
    if (channel_.fall_back_to_plaintext())
      return send_error_and_close(
        400, "This port uses TLS: connect by https, with a certificate of the cluster.");
    channel_.flush(); // TLS may have an alert for the client.
    return close();
  }
  if (!is_http1_ && channel_.tls_session() != nullptr) {
    if (channel_.tls_session()->protocol() == "h2")
      return hand_off_http2();
    is_http1_ = true;
    context_.connections.set_state(*this, connection_state::idle);
  }
  if (channel_.is_handshaking() && state() == connection_state::idle)
    context_.connections.set_state(*this, connection_state::handshaking);
  process_input();
  if (!is_closed_)
    flush();
}

void connection::process_input() {
  if (state() == connection_state::closing)
    input_.clear();
  else if (state() == connection_state::idle || state() == connection_state::reading)
    read_request();
  if (is_closed_ || !channel_.is_input_closed())
    return;
  if (is_handling_request())
    report_disconnect();
  else if (state() != connection_state::writing)
    close();
}

void connection::hand_off_http2() {
  const auto alive = self();
  if (!context_.options.accept_http2)
    return close();
  const auto next = context_.options.accept_http2(
    context_, http2_handoff{socket_.release(), std::move(channel_), std::move(input_)});
  close();
  context_.connections.add(next);
  next->read_available();
}

void connection::read_request() {
  if (!reader_) {
    // Some clients send an empty line after a body.
    if (request_number_ > 0)
      input_.erase(0, input_.find_first_not_of("\r\n"));
    if (input_.empty())
      return;
    const auto& limits = context_.options.limits;
    reader_.emplace(limits.head_bytes_max, limits.body_bytes_max);
    if (request_number_ > 0) // The first request's timeout started at accept.
      set_state(connection_state::reading, limits.request_timeout);
    else
      context_.connections.set_state(*this, connection_state::reading);
  }
  const auto consumed = reader_->consume(input_);
  input_.erase(0, consumed);
  body_progress_.add(consumed);
  switch (reader_->state()) {
  case request_reader::progress::complete:
    return dispatch_request();
  case request_reader::progress::invalid:
    return send_error_and_close(reader_->error_status(), reader_->error_message());
  case request_reader::progress::incomplete:
    if (reserve_body() && reader_->should_send_100_continue())
      channel_.send("HTTP/1.1 100 Continue\r\n\r\n");
  }
}

/// Charges a large head, and then the whole body, to the request budget. Returns false if the
/// request must wait, or has been refused.
bool connection::reserve_body() {
  const auto bytes = reader_->budgeted_bytes(input_.size());
  if (bytes <= reserved_bytes_)
    return true;
  reserved_bytes_ = bytes;
  body_progress_.restart();
  body_reservation_ = nullptr;
  body_reservation_ = context_.memory->try_reserve_request(bytes);
  if (body_reservation_ != nullptr)
    return true;
  budget_wait_ = context_.memory->wait_for_request_budget(
    bytes, [this](byte_reservation reserved) { on_body_reserved(std::move(reserved)); });
  if (budget_wait_ == nullptr)
    send_error_and_close(503, request_budget_message);
  return false;
}

void connection::on_body_reserved(byte_reservation reserved) {
  const auto alive = self();
  budget_wait_ = nullptr;
  body_reservation_ = std::move(reserved);
  body_progress_.restart();
  set_state(connection_state::reading, context_.options.limits.request_timeout);
  read_available();
}

void connection::discard_partial_request() {
  reader_.reset();
  reserved_bytes_ = 0;
  body_reservation_ = nullptr;
  budget_wait_ = nullptr;
}

request connection::take_request() {
  auto out = reader_ ? reader_->take_request() : request{};
  if (client_host_.empty())
    client_host_ = platform::peer_host(socket_.get());
  out.client_host = client_host_;
  out.is_at_local_port = is_at_local_port_;
  out.is_http_1_0 = reader_ && !reader_->supports_chunks();
  return out;
}

void connection::dispatch_request() {
  ++request_number_;
  keeps_alive_ = reader_->keeps_alive() && context_.options.limits.idle_timeout.count() > 0;
  framing_ = reader_->supports_chunks() ? body_framing::by_chunks
                                        : body_framing::by_connection_close;
  const auto bytes = reader_->budgeted_bytes(0); // The size of a chunked body is known only now.
  auto request = take_request();
  if (bytes != 0)
    request.body_reservation = context_.memory->requests().reserve(bytes);
  discard_partial_request();
  sends_response_body_ = request.method != "HEAD";
  is_streaming_ = false;
  disconnected_at_.reset();
  if (const auto* secure = channel_.tls_session(); secure != nullptr)
    request.from = peer_from_certificate(secure->peer(), context_.options.external_ca);
  set_state(connection_state::handling, no_timeout);
  try {
    const auto next = std::make_shared<exchange>(context_.tasks, context_.memory, self(),
                                                 request_number_, std::move(request));
    exchange_ = next;
    context_.options.on_request(next);
  } catch (...) { // NOLINT(bugprone-empty-catch)
    // The exchange is destroyed without a response, so the client gets status 500.
  }
}

// -- output

void connection::send_error_and_close(int status, const std::string& message) {
  // Build the response before resetting `reader_`, because `message` may refer into the reader.
  auto response = context_.make_error_response(status, message, take_request());
  ++request_number_;
  is_http1_ = true;
  discard_partial_request();
  keeps_alive_ = false;
  sends_response_body_ = true;
  context_.connections.set_state(*this, connection_state::handling);
  is_streaming_ = false;
  respond(request_number_, std::move(response));
}

/// Responds in place of the handler.
void connection::refuse(std::uint64_t number, int status, const std::string& message) {
  if (is_closed_ || number != request_number_ || !is_handling_request() || is_streaming_)
    return;
  static const request unknown;
  const auto current = exchange_.lock();
  respond(number, context_.make_error_response(status, message,
                                               current != nullptr ? current->request() : unknown));
}

/// Reserves a long-lived connection slot for the request. If none is free, returns false, and the
/// connection is closed after the current response.
bool connection::try_reserve_long_lived_slot(std::uint64_t number) {
  const bool is_kept = !is_closed_ && number == request_number_ && is_handling_request()
                       && context_.connections.try_reserve_long_lived_slot(*this);
  keeps_alive_ = keeps_alive_ && is_kept;
  return is_kept;
}

void connection::respond(std::uint64_t number, response whole, byte_reservation reserved) {
  if (is_closed_ || number != request_number_ || !is_handling_request() || is_streaming_)
    return;
  keeps_alive_ = keeps_alive_ && !context_.is_draining();
  channel_.send(
    format_response_head(whole, body_framing::by_length, whole.body.size(), keeps_alive_));
  if (sends_response_body_ && status_allows_body(whole.status) && !whole.body.empty())
    channel_.send(std::move(whole.body), {}, std::move(reserved));
  on_disconnect_.clear();
  set_state(connection_state::writing, context_.options.limits.write_timeout);
  flush();
}

void connection::refuse_response(std::uint64_t number) {
  refuse(number, 503, response_budget_message);
}

void connection::begin_stream(std::uint64_t number, response first, heartbeat idle) {
  if (is_closed_ || number != request_number_ || !is_handling_request() || is_streaming_)
    return;
  if (context_.options.reserve_slots_for_streams && !try_reserve_long_lived_slot(number)) {
    const auto alive = exchange_.lock();
    report_disconnect(); // Makes the handler abandon the request.
    return refuse(number, 503, connection_limit_message);
  }
  is_streaming_ = true;
  heartbeat_ = idle;
  input_.shrink_to_fit(); // A stream may be idle for long.
  sends_response_body_ = sends_response_body_ && status_allows_body(first.status);
  keeps_alive_ = keeps_alive_ && !context_.is_draining()
                 && (framing_ == body_framing::by_chunks || !sends_response_body_);
  channel_.send(format_response_head(first, framing_, 0, keeps_alive_));
  send_chunk(number, std::move(first.body), {});
}

void connection::send_chunk(std::uint64_t number, std::string chunk, channel::on_sent callback,
                            byte_reservation reserved) {
  const bool is_expected = !is_closed_ && number == request_number_ && is_handling_request()
                           && is_streaming_;
  // An empty chunk would end the body.
  if (is_expected && sends_response_body_ && !chunk.empty()) {
    channel_.send(framing_ == body_framing::by_chunks ? encode_chunk(chunk) : std::move(chunk),
                  std::move(callback), std::move(reserved));
    callback = {};
  }
  if (callback)
    callback(is_expected);
  if (is_expected)
    flush();
}

void connection::end_stream(std::uint64_t number) {
  if (is_closed_ || number != request_number_ || !is_handling_request() || !is_streaming_)
    return;
  if (sends_response_body_ && framing_ == body_framing::by_chunks)
    channel_.send(encode_chunk({}));
  on_disconnect_.clear();
  set_state(connection_state::writing, context_.options.limits.write_timeout);
  flush();
}

void connection::abandon_request(std::uint64_t number) {
  if (is_closed_ || number != request_number_ || !is_handling_request())
    return;
  on_disconnect_.clear();
  if (is_streaming_)
    close();
  else
    refuse(number, 500, "The response couldn't be created.");
}

void connection::on_disconnect(std::uint64_t number, std::function<void()> callback) {
  if (number != request_number_)
    return;
  if (disconnected_at_)
    callback();
  else if (is_handling_request())
    on_disconnect_.push_back(std::move(callback));
}

void connection::flush() {
  const bool had_output = channel_.has_output();
  const auto progress = channel_.flush();
  if (is_closed_)
    return;
  if (progress == channel::io_progress::connection_failed)
    return close();
  if (channel_.has_output()) {
    // Write progress restarts the write timeout.
    if ((is_handling_request() || state() == connection_state::writing)
        && (progress == channel::io_progress::made_progress || !socket_.has_pending_write_wait()))
      set_state(state(), context_.options.limits.write_timeout);
    return wait_to_write();
  }
  if (state() == connection_state::writing)
    on_response_sent();
  else if (is_handling_request() && had_output)
    is_streaming_ && !heartbeat_.text.empty() ? deadline_.set(heartbeat_.interval)
                                              : deadline_.clear();
}

void connection::on_response_sent() {
  ++context_.responses_sent;
  if (!keeps_alive_)
    return begin_close();
  set_state(connection_state::idle, context_.options.limits.idle_timeout);
  if (input_.empty() && !channel_.is_input_closed()) {
    input_ = {}; // Idle connections keep no buffer.
    return wait_to_read();
  }
  // A pipelined request may be buffered. Posting it lets other connections run first.
  context_.tasks->post([me = self()] {
    if (me->is_closed_)
      return;
    me->process_input();
    me->wait_to_read();
  });
}

void connection::begin_close() {
  channel_.shutdown_output();
  input_ = {};
  if (channel_.is_input_closed() || context_.options.limits.linger.count() == 0)
    return close();
  set_state(connection_state::closing, context_.options.limits.linger);
  wait_to_read();
}

} // namespace quorate::web
