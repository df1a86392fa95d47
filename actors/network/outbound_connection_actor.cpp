#include "actors/network/outbound_connection_actor.hpp"

#include "platform/sockets.hpp"
#include "runtime/base/backoff.hpp"
#include "runtime/base/one_of.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <type_traits>
#include <utility>

namespace quorate::network {

namespace {

/// Requests below this size are sent immediately, without waiting for send capacity.
constexpr std::size_t small_request_bytes_max = std::size_t{4} << 10;

/// Returns the size of a request's values. Only writes and forwarded requests can be large.
std::size_t request_payload_bytes(const actors::client_request& request) {
  if (const auto* other = std::get_if<wire::forward_request>(&request.content))
    return other->request.payload.size();
  if (const auto* forwarded = std::get_if<wire::forwarded_request>(&request.content))
    return forwarded->request.payload.size();
  if (const auto* store = std::get_if<kv::store_request>(&request.content)) {
    const auto* change = std::get_if<kv::change_request>(store);
    return change != nullptr ? change->command.size() : 0;
  }
  const auto* simple = std::get_if<kv::request>(&request.content);
  const auto* write = simple != nullptr ? std::get_if<kv::write_request>(simple) : nullptr;
  return write != nullptr ? write->command.size() : 0;
}

} // namespace

outbound_connection_actor::outbound_connection_actor(
  caf::actor_config& config, actors::process shared,
  std::shared_ptr<const network_settings> network, std::string address, std::uint64_t seed)
  : connection_actor(config, std::move(shared), std::move(network)),
    address_(std::move(address)),
    rng_(seed),
    last_failure_(
      make_error(errc::unreachable, "This process's node is still opening its storage.")) {
  // nop
}

const char* outbound_connection_actor::name() const {
  return "outbound_connection";
}

caf::behavior outbound_connection_actor::make_behavior() {
  last_used_ms_ = now_ms();
  request_stop_if_unused(); // Sets the first alarm.
  return {
    // -- outgoing messages
    [this](node_mail& message) {
      if (is_open())
        return send_message(message);
      if (std::holds_alternative<raft::envelope>(message.message))
        next_dial_ms_ = std::min(next_dial_ms_, next_raft_dial_ms_);
      if (!dial_and_check_queue_space() || queued_node_message_count_ == queued_node_messages_max)
        return;
      ++queued_node_message_count_;
      connect_queue_.emplace_back(std::move(message));
    },
    [this](actors::client_requests& requests) { handle(requests); },
    [this](actors::node_call& request) { return handle(request); },
    [this](actors::watch_requests& x) { handle(x); },
    // -- connection management
    [this](resolved_address& found) { on_resolved(found); },
    [this](actors::dismissed) { shut_down(); },
    // -- self-messages
    [this](actors::flush x) { handle(x); },
    [this](actors::alarm x) { handle(x); },
  };
}

// -- outgoing messages ----------------------------------------------------------------------------

/// Drops the message if the link can't take it; consensus detects the loss and retransmits.
void outbound_connection_actor::send_message(const node_mail& message) {
  last_used_ms_ = now_ms();
  static_cast<void>(link()->send(message));
  flush_soon();
}

void outbound_connection_actor::handle(actors::client_requests& requests) {
  has_clients_ = true;
  const bool may_queue = !is_open() && dial_and_check_queue_space();
  const bool is_silent = is_peer_silent();
  if (may_queue && !is_silent) {
    track_connect_deadline(requests);
    connect_queue_.emplace_back(queued_client_requests{current_sender(), std::move(requests)});
    return;
  }
  for (auto& request : requests.all)
    if (is_silent)
      refuse(current_sender(), request, silent_peer_error());
    else if (is_open())
      send_or_queue(current_sender(), request);
    else
      refuse(current_sender(), request, last_failure_);
  replies_.send_batches(*this);
  flush_soon();
}

void outbound_connection_actor::send_or_queue(const caf::strong_actor_ptr& reply_to,
                                              actors::client_request& outgoing) {
  const auto bytes = request_payload_bytes(outgoing);
  if (bytes < small_request_bytes_max || (has_send_capacity() && unsent_requests_.empty()))
    return send_request(reply_to, outgoing);
  if (unsent_bytes_ + bytes > unsent_bytes_max)
    return refuse(reply_to, outgoing,
                  make_error(errc::overloaded, address_ + ": the send queue is full."));
  unsent_bytes_ += bytes;
  unsent_requests_.push_back({reply_to, std::move(outgoing)});
}

void outbound_connection_actor::on_send_capacity() {
  while (!unsent_requests_.empty() && has_send_capacity()) {
    auto unsent = std::move(unsent_requests_.front());
    unsent_requests_.pop_front();
    unsent_bytes_ -= request_payload_bytes(unsent.request);
    if (now_ms() < unsent.request.deadline_ms)
      send_request(unsent.reply_to, unsent.request);
    else
      refuse(unsent.reply_to, unsent.request,
             make_error(errc::overloaded, address_ + ": the send queue is full."));
  }
  replies_.send_batches(*this);
}

void outbound_connection_actor::send_request(const caf::strong_actor_ptr& reply_to,
                                             actors::client_request& request) {
  if (pending_requests_.size() >= pending_requests_max)
    return refuse(reply_to, request, make_error(errc::overloaded));
  last_used_ms_ = now_ms();
  const wire::call_id id{next_request_id_++};
  const bool forwarded = std::holds_alternative<wire::forwarded_request>(request.content);
  const auto sent = std::visit(
    [&](auto& content) {
      using content_type = std::decay_t<decltype(content)>;
      return link()->send(wire::call<content_type>{id, std::move(content), std::move(request.by)});
    },
    request.content);
  if (sent)
    pending_requests_.emplace(
      id, pending_request{reply_to, request.client, request.attempt, {}, forwarded});
  else
    refuse(reply_to, request, sent.error());
}

caf::response_promise outbound_connection_actor::handle(actors::node_call& request) {
  auto promise = make_response_promise();
  if (is_open()) {
    send_node_call(promise, request);
    flush_soon();
  } else if (dial_and_check_queue_space()) {
    const auto until_ms = request.connect_ms_max != 0 ? now_ms() + request.connect_ms_max : 0;
    connect_queue_.emplace_back(queued_node_call{promise, std::move(request), until_ms});
    track_connect_deadline(until_ms);
  } else {
    promise.deliver(actors::node_call_reply{last_failure_});
  }
  return promise;
}

void outbound_connection_actor::send_node_call(const caf::response_promise& promise,
                                               const actors::node_call& request) {
  pending_request call{nullptr, {}, 0, promise, false};
  if (pending_requests_.size() >= pending_requests_max) {
    call.promise.deliver(actors::node_call_reply{make_error(errc::overloaded)});
    return;
  }
  last_used_ms_ = now_ms();
  const wire::call_id id{next_request_id_++};
  const auto sent = std::visit(
    [&](const auto& content) {
      return link()->send(wire::call<std::decay_t<decltype(content)>>{id, content});
    },
    request.request);
  if (sent)
    pending_requests_.emplace(id, std::move(call));
  else
    call.promise.deliver(actors::node_call_reply{sent.error()});
}

/// Starts connecting if necessary. Returns whether an attempt is in progress and another message
/// may be queued for it.
bool outbound_connection_actor::dial_and_check_queue_space() {
  last_used_ms_ = now_ms();
  dial();
  return dialing_ && connect_queue_.size() < connect_queue_max;
}

bool outbound_connection_actor::is_peer_silent() {
  if (is_open())
    return now_ms() >= link()->silent_at_ms();
  return dialing_ && (was_peer_silent_ || now_ms() >= dial_silent_at_ms_);
}

error outbound_connection_actor::silent_peer_error() const {
  return was_peer_silent_ ? last_failure_
                          : make_error(errc::unreachable, address_ + ": the node doesn't respond.");
}

void outbound_connection_actor::refuse(const caf::strong_actor_ptr& reply_to,
                                       const actors::client_request& x, const error& reason) {
  replies_.add(reply_to, {x.client, x.attempt, reason});
}

void outbound_connection_actor::refuse_queued_requests(const error& reason) {
  queued_node_message_count_ = 0;
  for (auto& waiter : std::exchange(connect_queue_, {})) {
    if (auto* requests = std::get_if<queued_client_requests>(&waiter))
      for (const auto& queued : requests->batch.all)
        refuse(requests->reply_to, queued, reason);
    else if (auto* call = std::get_if<queued_node_call>(&waiter))
      call->promise.deliver(actors::node_call_reply{reason});
    else if (auto* watches = std::get_if<queued_watch_requests>(&waiter))
      refuse(watches->reply_to, watches->calls, reason);
  }
  replies_.send_batches(*this);
}

// -- connection management ------------------------------------------------------------------------

/// Starts a connection attempt, but not while the old link exists: `on_closed` would mistake that
/// link's closure for a failure of the new attempt, and wouldn't notify the link's users.
void outbound_connection_actor::dial() {
  if (dialing_ || has_socket() || link() != nullptr || now_ms() < next_dial_ms_)
    return;
  if (!network_->own_hello->has_identity())
    return; // Callers retry requests that arrive before the node has its identity.
  dialing_ = true;
  has_connected_ = false;
  dial_deadline_ms_ = earliest_queued_deadline_ms_ = next_raft_dial_ms_ = actors::never;
  dial_silent_at_ms_ = now_ms() + wire::silence_ms(network_->heartbeat_ms, network_->timeout_ms);
  set_dial_alarm();
  dns_lookup_ = resolve(address_, caf::actor_cast<caf::actor>(this));
}

void outbound_connection_actor::on_resolved(resolved_address& found) {
  if (!dialing_ || has_socket())
    return;
  if (!found.addresses)
    return on_connect_failed(make_error(errc::unreachable, found.addresses.error().message));
  untried_addresses_ = std::move(*found.addresses);
  std::reverse(untried_addresses_.begin(), untried_addresses_.end());
  connect_to_next_address();
}

void outbound_connection_actor::connect_to_next_address() {
  while (!untried_addresses_.empty()) {
    const auto candidate = untried_addresses_.back();
    untried_addresses_.pop_back();
    auto socket = platform::begin_connect(candidate);
    if (socket) {
      take_socket(socket->release(), true);
      dial_deadline_ms_ = now_ms() + network_->handshake_timeout_ms;
      return set_dial_alarm();
    }
    last_failure_ = socket.error();
  }
  on_connect_failed(last_failure_);
}

void outbound_connection_actor::on_connected() {
  has_connected_ = true;
  start_handshake(true, host_in(address_));
}

void outbound_connection_actor::on_open() {
  network_->links->record_result(address_, {});
  was_peer_silent_ = false;
  dialing_ = false;
  untried_addresses_.clear();
  last_used_ms_ = now_ms();
  wake_at(last_used_ms_ + idle_timeout_ms);
  queued_node_message_count_ = 0;
  for (auto& waiter : std::exchange(connect_queue_, {})) {
    if (auto* message = std::get_if<node_mail>(&waiter))
      send_message(*message);
    else if (auto* requests = std::get_if<queued_client_requests>(&waiter))
      for (auto& queued : requests->batch.all)
        send_or_queue(requests->reply_to, queued);
    else if (auto* call = std::get_if<queued_node_call>(&waiter))
      send_node_call(call->promise, call->request);
    else if (auto* watches = std::get_if<queued_watch_requests>(&waiter))
      send_watch_requests(watches->reply_to, watches->calls);
  }
}

void outbound_connection_actor::on_closed(wire::close_cause cause, const error& reason) {
  if (dialing_ && !untried_addresses_.empty() && cause == wire::close_cause::connection_lost) {
    last_failure_ = reason;
    return connect_to_next_address();
  }
  if (dialing_)
    return on_connect_failed(reason);
  was_peer_silent_ = cause == wire::close_cause::timed_out;
  fail_forwarded_requests();
  // Only promises are failed here. The hub reports the closure to clients, which then retry their
  // requests.
  for (auto& [id, call] : std::exchange(pending_requests_, {}))
    if (call.promise.pending())
      call.promise.deliver(actors::node_call_reply{make_error(
        errc::outcome_unknown, address_ + ": the connection closed before the response arrived.")});
  cancel_watches();
  unsent_requests_.clear();
  unsent_bytes_ = 0;
  if (reason.code == errc::overloaded)
    back_off(reason);
  else
    backoff_ms_ = backoff_ms_min;
  const bool died = cause == wire::close_cause::connection_lost
                    || (cause == wire::close_cause::closed_by_peer
                        && reason.code == errc::shutting_down);
  send(process_.hub, actors::link_down{address_, died});
  last_failure_ = error_for_callers(reason.code != errc::none ? reason
                                                              : make_error(errc::unreachable));
  if (reason.code != errc::none) // `none` means that the connection was closed as idle.
    network_->links->record_result(address_, last_failure_);
  request_stop_if_unused();
}

/// Returns the connection error to report to callers. Adds the address to the message, and maps
/// `overloaded` to `unreachable` so that callers try another node; a node that refused the
/// connection has processed no request.
error outbound_connection_actor::error_for_callers(error reason) const {
  if (reason.code == errc::overloaded)
    reason.code = errc::unreachable;
  if (reason.message.rfind(address_, 0) != 0) // Failed look-ups name the address already.
    reason.message = address_ + ": " + reason.message;
  return reason;
}

void outbound_connection_actor::on_connect_failed(const error& reason) {
  dialing_ = false;
  untried_addresses_.clear();
  was_peer_silent_ = reason.code == errc::unreachable && now_ms() >= dial_silent_at_ms_;
  abort_connection();
  back_off(reason);
  if (!has_connected_ && now_ms() < dial_deadline_ms_)
    next_raft_dial_ms_ = now_ms() + raft_backoff_ms;
  last_failure_ = error_for_callers(reason);
  network_->links->record_result(address_, last_failure_);
  network_->foreign_clusters->add(address_, last_failure_);
  network_->unsupported_peers->add({}, reason); // The message has the address.
  refuse_queued_requests(last_failure_);
  request_stop_if_unused();
}

/// Sets the earliest time of the next connection attempt, which is made on demand.
void outbound_connection_actor::back_off(const error& reason) {
  const bool is_overloaded = reason.code == errc::overloaded
                             && network_->own_hello->get().role != wire::peer_role::node;
  next_dial_ms_ = now_ms() + backoff_ms_ / 2 + rng_.below(backoff_ms_ / 2 + 1);
  backoff_ms_ = base::backoff{0, is_overloaded ? overloaded_backoff_ms_max : backoff_ms_max}
                  .next_delay_ms(backoff_ms_);
}

void outbound_connection_actor::on_alarm() {
  if (dialing_) {
    // During the handshake, the link enforces the timeout.
    if (link() == nullptr && now_ms() >= dial_deadline_ms_)
      return on_connect_failed(make_error(errc::unreachable, "The connection attempt timed out."));
    return refuse_overdue_requests();
  }
  if (!has_socket())
    return request_stop_if_unused();
  if (!is_open())
    return;
  if (!pending_requests_.empty() || !unsent_requests_.empty() || !watches_.empty())
    last_used_ms_ = now_ms();
  if (is_peer_silent())
    abandon_watches();
  if (!watches_.empty())
    return wake_at(link()->silent_at_ms());
  if (now_ms() < last_used_ms_ + idle_timeout_ms)
    return wake_at(last_used_ms_ + idle_timeout_ms);
  link()->close(error{});
  flush_soon();
}

// -- shutdown -------------------------------------------------------------------------------------

/// Asks the hub to stop this disconnected actor once it is unused. Only the hub knows whether a
/// sender is about to use the actor.
void outbound_connection_actor::request_stop_if_unused() {
  // A new actor would make clients wait for the silent peer again.
  const auto timeout_ms = was_peer_silent_ && has_clients_ ? idle_timeout_ms
                                                           : unused_actor_timeout_ms;
  const auto unneeded_from_ms = std::max(last_used_ms_ + timeout_ms, next_dial_ms_);
  if (now_ms() >= unneeded_from_ms)
    send(process_.hub, actors::link_unneeded{address_});
  wake_at(std::max(unneeded_from_ms, now_ms() + unused_actor_timeout_ms));
}

/// Refuses queued requests and terminates. The hub has already notified this actor's users, which
/// retry any lost requests.
void outbound_connection_actor::shut_down() {
  refuse_queued_requests(last_failure_);
  quit();
}

void outbound_connection_actor::on_exit() {
  if (dns_lookup_)
    dns_lookup_->cancel();
  pending_requests_.clear();
  connect_queue_.clear();
  unsent_requests_.clear();
  watches_.clear();
  connection_actor::on_exit();
}

} // namespace quorate::network
