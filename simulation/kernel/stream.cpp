#include "simulation/kernel/stream.hpp"

#include "simulation/kernel/kernel.hpp"

#include <netinet/in.h>

#include <climits>

namespace quorate::simulated {

namespace {

[[noreturn]] void fail_outside_connection(const host& client, socket_name server) {
  os().record.fail(failure_kind::unsupported,
                   "Process " + client.name + " connects to " + dotted(server.address) + ':'
                     + std::to_string(server.port)
                     + ", which is outside the simulation. Use a fake, or start the server as a "
                       "simulated process and connect to its name.");
}

/// A loopback port that the process never binds must belong to a server on the real machine. The
/// handshake waits a second, because another thread may be about to bind the port.
void await_loopback_server(const host& client, socket_name server, std::function<void()> proceed) {
  os().threads.call_after(1s, [&client, server, proceed = std::move(proceed)] {
    if (!os().net.was_ever_bound(client, server.port))
      fail_outside_connection(client, server);
    proceed();
  });
}

/// Returns the size of the next part of a write. TCP keeps no message boundaries, so any write may
/// be split anywhere; a write that exceeds a segment, and a header, are split more often.
std::size_t draw_packet_size(std::size_t size) {
  constexpr std::size_t segment_bytes = 1'448;
  constexpr std::size_t header_bytes = 8;
  auto& random = os().net.random;
  if (size < 2 || !random.one_in(size > segment_bytes ? 2 : 16))
    return size;
  return 1 + random.below(random.one_in(3) ? std::min(size - 1, header_bytes) : size - 1);
}

} // namespace

std::pair<std::shared_ptr<stream>, std::shared_ptr<stream>> stream::make_pair() {
  auto first = std::make_shared<stream>();
  auto second = std::make_shared<stream>();
  first->phase_ = second->phase_ = phase::connected;
  first->peer_ = second;
  second->peer_ = first;
  return {first, second};
}

std::uint32_t stream::events() const {
  const auto when = [](bool condition, std::uint32_t bits) { return condition ? bits : 0; };
  switch (phase_) {
  case phase::unconnected:
    return EPOLLOUT | EPOLLHUP;
  case phase::listening:
    return when(!backlog_.empty(), EPOLLIN);
  case phase::connecting:
    return 0;
  case phase::connected:
    return when(!received_.empty(), EPOLLIN) | when(is_read_shut_, EPOLLIN | EPOLLRDHUP)
           | when(unread_by_peer_ < window_bytes || is_write_shut_, EPOLLOUT)
           | when(is_read_shut_ && is_write_shut_, EPOLLHUP);
  default:
    return EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLHUP | when(error_ != 0, EPOLLERR);
  }
}

// -- data -----------------------------------------------------------------------------------------

ssize_t stream::peek(char* buffer, std::size_t size) {
  if (phase_ == phase::unconnected || phase_ == phase::listening)
    return -ENOTCONN;
  if (received_.empty() && has_received_end_)
    return 0;
  if (received_.empty() && size != 0)
    return phase_ == phase::broken || is_read_shut_ ? -take_error() : -EAGAIN;
  size = std::min(size, received_.size());
  std::copy_n(received_.begin(), size, buffer);
  return static_cast<ssize_t>(size);
}

ssize_t stream::read(char* buffer, std::size_t size) {
  const auto count = peek(buffer, size);
  if (count <= 0)
    return count;
  received_.erase(received_.begin(), received_.begin() + count);
  const bool was_full = peer_->unread_by_peer_ >= window_bytes;
  peer_->unread_by_peer_ -= count;
  if (was_full)
    peer_->notify();
  return count;
}

ssize_t stream::write(std::string_view bytes) {
  if (phase_ == phase::connecting)
    return -EAGAIN;
  if (phase_ != phase::connected || is_write_shut_ || (route_ == nullptr && peer_->is_closed))
    return error_ != 0 ? -take_error() : -EPIPE;
  if (unread_by_peer_ >= window_bytes)
    return -EAGAIN;
  // Small writes to a pipe are atomic.
  bytes = bytes.substr(0, std::max<std::size_t>(window_bytes - unread_by_peer_, PIPE_BUF));
  unread_by_peer_ += bytes.size();
  for (auto rest = bytes; !rest.empty();) {
    const auto size = route_ != nullptr ? draw_packet_size(rest.size()) : rest.size();
    send_data(rest.substr(0, size));
    rest.remove_prefix(size);
  }
  return static_cast<ssize_t>(bytes.size());
}

std::string stream::describe_output() const {
  if (route_ == nullptr || is_node_socket || phase_ != phase::connected)
    return {};
  if (is_accepted_)
    return "reply on port " + std::to_string(local_.port);
  return "write to " + peer_->owner->name + ':' + std::to_string(remote_.port);
}

void stream::send_data(std::string_view bytes) {
  transmit([data = std::string{bytes}](stream& peer) {
    if (peer.is_closed)
      return peer.send_reset();
    peer.received_.insert(peer.received_.end(), data.begin(), data.end());
    peer.notify();
  });
}

void stream::transmit(std::function<void(stream&)> on_arrival) {
  if (peer_ == nullptr)
    return;
  if (route_ == nullptr)
    return on_arrival(*peer_);
  route_->send([peer = peer_, on_arrival = std::move(on_arrival)] { on_arrival(*peer); });
}

// -- opening --------------------------------------------------------------------------------------

int stream::bind(socket_name name) {
  if (local_.port != 0)
    return -EINVAL;
  if (!name.is_local() && name.address != owner->address)
    return -EADDRNOTAVAIL;
  if (const auto* other = os().net.bound_socket(*owner, name.port);
      other != nullptr && other->reuses_port && reuses_port)
    os().unsupported("shares a port through SO_REUSEPORT");
  local_ = {name.address, os().net.bind(*owner, name.port, *this)};
  return local_.port != 0 ? 0 : -EADDRINUSE;
}

int stream::listen() {
  if (phase_ != phase::unconnected && phase_ != phase::listening)
    return -EINVAL;
  phase_ = phase::listening;
  return local_.port == 0 ? bind({}) : 0;
}

int stream::connect(socket_name name) {
  if (phase_ != phase::unconnected && (phase_ != phase::broken || peer_ != nullptr))
    return phase_ == phase::connecting ? -EALREADY : -EISCONN;
  auto* server = name.is_local() ? owner : os().net.find_host(name.address);
  if (server == nullptr)
    fail_outside_connection(*owner, name);
  const bool is_unknown_port = name.is_local() && !os().net.was_ever_bound(*owner, name.port);
  if (local_.port == 0 && bind({}) != 0)
    return -EADDRNOTAVAIL;
  local_.address = name.is_local() ? INADDR_LOOPBACK : owner->address;
  remote_ = name;
  phase_ = phase::connecting;
  route_ = std::make_shared<route>(*owner, *server);
  const auto handshake = [self = shared_from_this(), server] { self->on_handshake(*server); };
  if (is_unknown_port)
    await_loopback_server(*owner, name, handshake);
  else
    route_->send(handshake);
  return -EINPROGRESS;
}

/// Handles the arrival of this socket's SYN at the server.
void stream::on_handshake(host& server) {
  if (is_closed)
    return;
  const auto self = shared_from_this();
  const auto return_route = std::make_shared<route>(server, *owner);
  auto* listener = os().net.bound_socket(server, remote_.port);
  if (listener == nullptr || listener->phase_ != phase::listening
      || (listener->local_.address != 0 && listener->local_.is_local() != remote_.is_local()))
    return return_route->send([self] { self->on_reset(ECONNREFUSED); });
  peer_ = std::make_shared<stream>();
  peer_->owner = &server;
  peer_->is_accepted_ = true;
  peer_->is_node_socket = is_node_socket = listener->is_node_socket;
  peer_->phase_ = phase::connected;
  peer_->local_ = remote_;
  peer_->remote_ = local_;
  peer_->peer_ = self;
  peer_->route_ = return_route;
  peer_->transmit([](stream& client) {
    client.phase_ = phase::connected;
    client.notify();
  });
  listener->backlog_.push_back(peer_);
  listener->notify();
}

int stream::accept(std::shared_ptr<stream>& accepted) {
  if (phase_ != phase::listening)
    return -EINVAL;
  if (backlog_.empty())
    return -EAGAIN;
  accepted = std::move(backlog_.front());
  backlog_.pop_front();
  return 0;
}

// -- closing --------------------------------------------------------------------------------------

int stream::shutdown(int direction) {
  if (phase_ == phase::listening) {
    stop_listening();
    return 0;
  }
  if (phase_ != phase::connected)
    return -ENOTCONN;
  is_read_shut_ = is_read_shut_ || direction != SHUT_WR;
  if (direction != SHUT_RD && !std::exchange(is_write_shut_, true))
    transmit([](stream& peer) {
      peer.is_read_shut_ = peer.has_received_end_ = true;
      peer.notify();
    });
  notify();
  return 0;
}

void stream::stop_listening() {
  phase_ = phase::unconnected;
  for (const auto& pending : std::exchange(backlog_, {})) {
    pending->is_closed = true;
    pending->send_reset();
  }
  notify();
}

/// After a power failure, the reset arrives when the host is back.
void stream::close() {
  os().net.unbind(*owner, local_.port, *this);
  const bool aborts = !owner->has_power || !received_.empty() || phase_ == phase::connecting;
  if (aborts && route_ != nullptr) {
    route_->drop_packets();
    send_reset();
  } else {
    shutdown(SHUT_WR);
  }
  if (peer_ != nullptr && peer_->is_closed)
    std::exchange(peer_, nullptr)->peer_ = nullptr;
}

void stream::send_reset() {
  transmit([](stream& peer) { peer.on_reset(ECONNRESET); });
}

void stream::on_reset(int error_number) {
  if (std::exchange(phase_, phase::broken) != phase::broken)
    error_ = has_received_end_ ? EPIPE : error_number;
  notify();
}

} // namespace quorate::simulated
