#include "actors/network/connection_actor.hpp"

#include "platform/sockets.hpp"

#include <caf/all.hpp>
#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::network {

namespace {

/// How long the peer may take to read the last message: a round trip, however far away it is.
constexpr std::uint64_t linger_ms = 1'000;

/// How much output may wait for an inbound peer. Beyond that nothing more is read from it, so it
/// can't ask for more.
constexpr std::size_t unread_bytes_max = std::size_t{4} << 20;

} // namespace

connection_actor::connection_actor(caf::actor_config& config, actors::process shared,
                                   std::shared_ptr<const network_settings> network)
  : actors::broker(config),
    process_(std::move(shared)),
    network_(std::move(network)),
    linger_until_ms_(actors::never),
    requested_wakeup_ms_(actors::never) {
  // nop
}

connection_actor::~connection_actor() = default;

void connection_actor::on_connected() {
  // nop
}

error connection_actor::admit(const wire::hello&) {
  return {};
}

void connection_actor::on_receive_batch_end() {
  // nop
}

void connection_actor::on_send_capacity() {
  // nop
}

void connection_actor::on_alarm() {
  // nop
}

std::size_t connection_actor::queued_bytes() const noexcept {
  return 0;
}

// -- the connection -------------------------------------------------------------------------------

void connection_actor::take_socket(int socket, bool connecting) {
  abort_connection();
  connect_failure_ = error{};
  socket_ = new stream_socket(loop(), socket, connecting, *this);
  socket_->start();
}

void connection_actor::start_handshake(bool dialed, std::string peer_host,
                                       std::shared_ptr<wire::port_memory> memory) {
  wire::link_options options;
  options.dialed = dialed;
  options.peer_host = std::move(peer_host);
  options.memory = std::move(memory);
  options.own_hello = network_->own_hello->get();
  options.handshake_timeout_ms = network_->handshake_timeout_ms;
  options.heartbeat_ms = network_->heartbeat_ms;
  options.timeout_ms = network_->timeout_ms;
  if (network_->tls != nullptr)
    options.credentials = network_->tls->current();
  options.admit_peer = [this](const wire::hello& peer_hello) { return admit(peer_hello); };
  link_.emplace(std::move(options), now_ms());
  was_open_ = false;
  flush_now();
}

void connection_actor::abort_connection() {
  if (socket_ != nullptr)
    std::exchange(socket_, nullptr)->close();
  link_.reset();
  linger_until_ms_ = actors::never;
}

std::optional<connection_actor::released_connection> connection_actor::release_connection() {
  flush_now();
  if (!link_ || socket_ == nullptr || socket_->waiting() > 0)
    return std::nullopt;
  // The multiplexer closes its own file at the end of its turn.
  platform::descriptor socket{::fcntl(socket_->fd(), F_DUPFD_CLOEXEC, 0)};
  if (!socket.is_open())
    return std::nullopt;
  released_connection out{std::move(socket), std::move(*link_)};
  abort_connection();
  return out;
}

void connection_actor::flush_soon() {
  if (!std::exchange(flush_scheduled_, true))
    send(this, actors::flush{});
}

void connection_actor::handle(actors::flush) {
  flush_scheduled_ = false;
  if (has_send_capacity())
    on_send_capacity();
  flush_now();
  handle_close();
}

void connection_actor::flush_now() {
  if (!link_ || socket_ == nullptr)
    return;
  if (link_->has_output())
    socket_->write(link_->take_output());
  if (pending_output_bytes() > unread_bytes_max && !link_->dialed())
    socket_->pause();
  set_alarm();
}

/// Ends the connection in the actor's own turn, because it can't quit in a callback of the socket.
void connection_actor::handle_close() {
  if (connect_failure_.code != errc::none) {
    const auto reason = std::exchange(connect_failure_, error{});
    abort_connection();
    return on_closed(wire::close_cause::connection_lost, reason);
  }
  if (!link_ || link_->phase() != wire::link_phase::closed)
    return;
  if (link_->cause_of_close() == wire::close_cause::closed_locally && socket_ != nullptr) {
    if (linger_until_ms_ == actors::never)
      return linger_before_close();
    if (now_ms() < linger_until_ms_)
      return;
  }
  const auto cause = link_->cause_of_close();
  const auto reason = link_->close_reason();
  abort_connection();
  on_closed(cause, reason);
}

/// Closes the socket a little later: at once, the system might throw away the reason before the
/// peer has read it.
void connection_actor::linger_before_close() {
  linger_until_ms_ = now_ms() + linger_ms;
  socket_->resume();
  socket_->finish();
  // A pending alarm may be lost with the ticker. The new alarm also keeps this actor alive: CAF
  // destroys an unreferenced actor twice if its `on_exit` sends a message.
  pending_alarm_ms_.reset();
  set_alarm();
}

// -- of the socket --------------------------------------------------------------------------------

void connection_actor::connected() {
  on_connected();
}

void connection_actor::received(std::string_view bytes) {
  if (!link_ || link_->phase() == wire::link_phase::closed)
    return;
  link_->on_bytes_received(bytes, now_ms());
  handle_messages();
}

void connection_actor::handle_messages() {
  if (!was_open_ && link_->handshake_completed()) {
    was_open_ = true;
    on_open();
  }
  for (auto& message : link_->take_messages())
    on_message(message);
  on_receive_batch_end();
  if (link_->phase() == wire::link_phase::closed)
    flush_soon();
  else
    flush_now();
}

void connection_actor::written(std::size_t bytes) {
  if (!link_)
    return;
  const bool was_full = !has_send_capacity();
  link_->on_bytes_written(bytes);
  if (pending_output_bytes() <= unread_bytes_max / 2)
    socket_->resume();
  if (was_full && has_send_capacity())
    flush_soon();
}

void connection_actor::lost(int error_number) {
  if (link_)
    link_->on_connection_lost();
  else
    connect_failure_ = make_error(errc::unreachable, platform::errno_message(error_number) + '.');
  socket_ = nullptr; // It closes itself.
  flush_soon();
}

// -- time -----------------------------------------------------------------------------------------

void connection_actor::wake_at(std::uint64_t at_ms) {
  requested_wakeup_ms_ = at_ms;
  set_alarm();
}

void connection_actor::handle(actors::alarm x) {
  if (pending_alarm_ms_ == x.at_ms)
    pending_alarm_ms_.reset();
  const auto now = now_ms();
  if (link_) {
    link_->tick(now);
    flush_now();
    handle_close();
  }
  if (requested_wakeup_ms_ <= now) {
    requested_wakeup_ms_ = actors::never;
    on_alarm();
  }
  set_alarm();
}

void connection_actor::set_alarm() {
  auto due_ms = std::min(requested_wakeup_ms_, linger_until_ms_);
  if (link_)
    due_ms = std::min(due_ms, link_->next_due_ms());
  if (due_ms == actors::never || (pending_alarm_ms_ && *pending_alarm_ms_ <= due_ms))
    return;
  pending_alarm_ms_ = due_ms;
  // The ticker saves wake-ups. It is late by up to a tick, and ends before connections do.
  if (is_open() && linger_until_ms_ == actors::never)
    return send(process_.ticker, actors::request_alarm{due_ms});
  const auto now = now_ms();
  delayed_send(this, std::chrono::milliseconds{due_ms > now ? due_ms - now : 0},
               actors::alarm{due_ms});
}

void connection_actor::on_exit() {
  abort_connection();
  process_ = actors::process{};
}

} // namespace quorate::network
