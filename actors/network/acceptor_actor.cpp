#include "actors/network/acceptor_actor.hpp"

#include "actors/framework/in_loop.hpp"
#include "actors/framework/mail.hpp"
#include "actors/network/inbound_connection_actor.hpp"
#include "platform/sockets.hpp"

#include <caf/all.hpp>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::network {

namespace {

/// How long accepting pauses when the process is out of file descriptors.
constexpr std::chrono::milliseconds out_of_files_backoff{100};

constexpr std::chrono::seconds eviction_interval{1};

} // namespace

acceptor_actor::acceptor_actor(caf::actor_config& config, actors::process shared,
                               std::shared_ptr<const network_settings> network, caf::actor node,
                               int socket)
  : actors::broker(config),
    monitors_(*this),
    process_(std::move(shared)),
    network_(std::move(network)),
    node_(std::move(node)),
    listening_fd_(socket),
    limits_(std::make_shared<inbound_limits>(network_->connections_max, network_->refusal_counts)) {
  // nop
}

acceptor_actor::~acceptor_actor() {
  if (listening_fd_ >= 0)
    ::close(listening_fd_);
}

const char* acceptor_actor::name() const {
  return "acceptor";
}

caf::behavior acceptor_actor::make_behavior() {
  monitors_.add(node_, [this](const caf::error&) { quit(); });
  socket_ = new listening_socket(loop(), std::exchange(listening_fd_, -1), *this);
  // Start accepting when the node replies, which it does as soon as it has its identity.
  request(node_, caf::infinite, ops::status_request{})
    .then([this](const node_status&) { socket_->resume(); }, [](const caf::error&) {});
  return {
    [this](actors::peer_identified) {
      limits_->handshakes.remove(wire::connection_id{current_sender()->id()});
      pause_or_resume_accepting();
    },
    [this](actors::alarm) {
      out_of_descriptors_ = false;
      resume_scheduled_ = false;
      pause_or_resume_accepting();
    },
    [this](actors::flush) { evict_surplus_clients(); },
    [this](actors::actor_ended& x) { monitors_.handle_exit(x); },
  };
}

void acceptor_actor::accepted(int socket) {
  const auto host = platform::peer_host(socket);
  auto connection = actors::spawn_in_loop<inbound_connection_actor>(
    system(), process_, network_, node_, caf::actor_cast<caf::actor>(this), limits_, socket);
  process_.alive.add(connection);
  monitors_.add(connection,
                [this, id = connection.id()](const caf::error&) { on_connection_closed(id); });
  const auto evicted = limits_->handshakes.add(wire::connection_id{connection.id()}, host,
                                               process_.now_ms(clock()));
  if (!std::exchange(eviction_scheduled_, true))
    delayed_send(this, eviction_interval, actors::flush{});
  connections_.emplace(connection.id(), std::move(connection));
  if (const auto found = connections_.find(evicted.value); found != connections_.end())
    caf::anon_send_exit(found->second, caf::exit_reason::kill);
  pause_or_resume_accepting();
}

/// Resumes accepting connections if a handshake slot is free, and otherwise pauses until one is.
void acceptor_actor::pause_or_resume_accepting() {
  if (socket_ == nullptr || out_of_descriptors_)
    return;
  const auto now = process_.now_ms(clock());
  limits_->update_handshakes_max();
  const auto accepts_at = limits_->handshakes.next_accept_time_ms();
  if (accepts_at <= now)
    return socket_->resume();
  socket_->pause();
  // Check again early, because refused peers may free a slot in the meantime.
  const auto wait_ms = std::min(accepts_at - now, wire::pending_handshakes::linger_ms);
  if (!std::exchange(resume_scheduled_, true))
    delayed_send(this, std::chrono::milliseconds{wait_ms}, actors::alarm{});
}

/// Closes client connections if the file descriptor budget has shrunk. Closes the newest first,
/// because older connections have work in progress.
void acceptor_actor::evict_surplus_clients() {
  auto& quota = limits_->quota;
  for (auto n = limits_->connection_slots.surplus().any; n > 0; --n) {
    const auto evicted = quota.newest_client();
    if (const auto found = connections_.find(evicted.value); found != connections_.end())
      send(found->second, actors::evict_client{});
    quota.release(evicted);
  }
  eviction_scheduled_ = !connections_.empty();
  if (eviction_scheduled_)
    delayed_send(this, eviction_interval, actors::flush{});
}

void acceptor_actor::exhausted() {
  out_of_descriptors_ = true;
  delayed_send(this, out_of_files_backoff, actors::alarm{});
}

void acceptor_actor::on_connection_closed(caf::actor_id connection_actor_id) {
  limits_->handshakes.remove(wire::connection_id{connection_actor_id});
  limits_->quota.release(wire::connection_id{connection_actor_id});
  connections_.erase(connection_actor_id);
  pause_or_resume_accepting();
}

/// Closes all connections gracefully, also if this actor is killed before it learns that the node
/// has stopped. Without `closing`, a caller couldn't resend the shard calls that are in flight.
void acceptor_actor::on_exit() {
  if (socket_ != nullptr)
    std::exchange(socket_, nullptr)->close();
  for (const auto& [id, connection] : std::exchange(connections_, {}))
    actors::anon_send(connection, actors::dismissed{});
  node_ = nullptr;
  process_ = actors::process{};
}

} // namespace quorate::network
