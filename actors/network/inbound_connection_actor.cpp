#include "actors/network/inbound_connection_actor.hpp"

#include "actors/network/calls/call_network.hpp"
#include "runtime/base/one_of.hpp"
#include "runtime/wire/principals.hpp"

#include <caf/all.hpp>
#include <unistd.h>

#include <algorithm>
#include <numeric>
#include <type_traits>
#include <variant>
#include <vector>

namespace quorate::network {

namespace {

template <class T>
constexpr bool is_client_request = base::is_one_of<
  T, wire::call<kv::request>, wire::call<kv::store_request>,
  wire::call<membership::reconfigure_request>, wire::call<ops::question>,
  wire::call<ops::nodes_request>, wire::call<ops::transfer_request>>;

/// Replies with fewer value bytes than this are sent immediately, without waiting for send
/// capacity.
constexpr std::size_t small_reply_bytes_max = std::size_t{4} << 10;

std::size_t payload_size_of(const std::vector<kv::record>& result) {
  std::size_t out = 0;
  for (const auto& each : result)
    out += each.key.size() + each.value.size();
  return out;
}

std::size_t payload_size_of(const kv::txn_result& x) {
  std::size_t out = 0;
  for (const auto& block : x.blocks)
    for (const auto& step : block.steps) {
      if (const auto* found = std::get_if<kv::range_result>(&step))
        out += payload_size_of(found->records);
      else if (const auto* erased = std::get_if<kv::erase_done>(&step))
        out += payload_size_of(erased->previous);
      else if (const auto* put = std::get_if<kv::put_done>(&step); put != nullptr && put->previous)
        out += put->previous->value.size();
    }
  return out;
}

std::size_t payload_size_of(const kv::store_reply& reply) {
  if (const auto* range = std::get_if<kv::range_reply>(&reply))
    return payload_size_of(range->range.records);
  if (const auto* read = std::get_if<kv::txn_read_reply>(&reply))
    return payload_size_of(read->results);
  if (const auto* image = std::get_if<kv::image_part>(&reply))
    return image->content.size();
  if (const auto* polled = std::get_if<kv::poll_reply>(&reply))
    return std::accumulate(
      polled->jobs.begin(), polled->jobs.end(), std::size_t{0},
      [](std::size_t sum, const kv::assigned_job& job) { return sum + job.value.size(); });
  const auto* changed = std::get_if<kv::change_result>(&reply);
  return changed != nullptr ? payload_size_of(changed->results) : 0;
}

std::size_t payload_size_of(const kv::watch_notification& x) {
  const auto* batch = std::get_if<kv::watch_batch>(&x);
  std::size_t out = 0;
  if (batch != nullptr)
    for (const auto& each : batch->events)
      out += each.current.key.size() + each.current.value.size()
             + (each.previous ? each.previous->value.size() : 0);
  return out;
}

/// Returns the size of the values in a store reply. Other replies are small or rare, and count as
/// zero.
std::size_t value_bytes(const client_side::reply_content& x) {
  if (const auto* store = std::get_if<kv::store_reply>(&x))
    return payload_size_of(*store);
  const auto* reply = std::get_if<kv::reply>(&x);
  if (reply == nullptr)
    return 0;
  if (const auto* read = std::get_if<kv::read_result>(reply))
    return read->value ? read->value->size() : 0;
  const auto* written = std::get_if<kv::write_result>(reply);
  return written != nullptr && written->current ? written->current->size() : 0;
}

/// Returns whether the reply is the result of a read, which the client can repeat without effect.
bool is_reply_to_read(const client_side::reply_content& x) {
  if (const auto* store = std::get_if<kv::store_reply>(&x))
    return std::holds_alternative<kv::range_reply>(*store)
           || std::holds_alternative<kv::txn_read_reply>(*store);
  const auto* reply = std::get_if<kv::reply>(&x);
  return reply != nullptr && std::holds_alternative<kv::read_result>(*reply);
}

} // namespace

// NOLINTNEXTLINE(readability-function-size): CAF adds the first parameter.
inbound_connection_actor::inbound_connection_actor(caf::actor_config& config,
                                                   actors::process shared,
                                                   std::shared_ptr<const network_settings> network,
                                                   caf::actor node, caf::actor acceptor,
                                                   std::shared_ptr<inbound_limits> limits,
                                                   int socket)
  : connection_actor(config, std::move(shared), std::move(network)),
    node_(std::move(node)),
    acceptor_(std::move(acceptor)),
    limits_(std::move(limits)),
    socket_(socket) {
  // nop
}

inbound_connection_actor::~inbound_connection_actor() {
  if (socket_ >= 0)
    ::close(socket_);
}

const char* inbound_connection_actor::name() const {
  return "inbound_connection";
}

caf::behavior inbound_connection_actor::make_behavior() {
  local_address_ = network_->own_hello->get().address;
  source_address_ = platform::peer_host(socket_);
  take_socket(std::exchange(socket_, -1), false);
  start_handshake(false, source_address_, limits_->memory);
  return {
    [this](resolved_address& found) {
      if (link() == nullptr)
        return;
      link()->on_dns_result(static_cast<bool>(found.addresses));
      handle_messages();
    },
    [this](actors::client_replies& replies) { handle(replies); },
    [this](actors::watch_replies& x) { handle(x); },
    [this](actors::evict_client) {
      if (close_if_handed_off())
        return;
      close_link(make_error(errc::overloaded, "The process's budget of open files has shrunk."));
      flush_soon();
    },
    // -- the acceptor
    [this](actors::dismissed) {
      node_ = nullptr;
      if (close_if_handed_off())
        return quit();
      close_link(make_error(errc::shutting_down));
      flush_soon();
    },
    // -- self-messages
    [this](actors::flush x) {
      if (shard_caller_id_)
        hand_off_to_call_network();
      handle(x);
    },
    [this](actors::alarm x) { handle(x); },
  };
}

error inbound_connection_actor::admit(const wire::hello& peer_hello) {
  return limits_->quota.admit(wire::connection_id{id()}, peer_hello.role);
}

void inbound_connection_actor::on_open() {
  send(acceptor_, actors::peer_identified{});
}

void inbound_connection_actor::on_closed(wire::close_cause cause, const error& reason) {
  if (cause == wire::close_cause::closed_locally && reason.code != errc::shutting_down)
    network_->refusal_counts->add(reason.code);
  network_->foreign_clusters->add({}, reason);
  network_->unsupported_peers->add({}, reason);
  quit();
}

// -- from the peer --------------------------------------------------------------------------------

void inbound_connection_actor::on_message(wire::message& received) {
  if (!node_ || is_over_quota_ || intercept_shard_call(received) || !unwrap_or_forward(received))
    return;
  const auto& peer = link()->peer();
  wire::resolve_principals(received, {peer.role, peer.name, network_->tls != nullptr});
  std::visit(
    [this](auto& message) {
      using type = std::decay_t<decltype(message)>;
      if constexpr (
        std::is_same_v<
          type,
          node_mail> || std::is_same_v<type, kv::watch_request_batch> || is_client_request<type>)
        pass_to_node(message);
      else if constexpr (std::is_same_v<type, wire::call<ops::status_request>>)
        request_from_node<node_status>(message);
      else if constexpr (base::is_one_of<type, wire::call<membership::provision_request>,
                                         wire::call<membership::forced_provision_request>>)
        request_from_node<ops::provision_reply>(message);
      else if constexpr (std::is_same_v<type, wire::call<ops::joined_request>>)
        request_from_node<ops::joined_reply>(message);
    },
    received);
}

// -- shard calls ----------------------------------------------------------------------------------

bool inbound_connection_actor::intercept_shard_call(wire::message& received) {
  if (shard_caller_id_) {
    shard_calls_before_handoff_.push_back(std::move(received));
    return true;
  }
  const auto* opening = std::get_if<calls::open_channel>(&received);
  if (opening == nullptr)
    return false;
  shard_caller_id_ = opening->caller_process_id;
  flush_soon();
  return true;
}

void inbound_connection_actor::hand_off_to_call_network() {
  if (close_requested_ != nullptr)
    return;
  const auto& target = network_->shard_call_network;
  auto admission = target != nullptr ? target->admit_caller() : nullptr;
  if (target != nullptr && admission == nullptr)
    return close_link(make_error(errc::shutting_down));
  const auto now = now_ms();
  auto released = target != nullptr ? release_connection() : std::nullopt;
  if (!released)
    return close_link(make_error(errc::overloaded, "There is no free connection slot for calls."));
  close_requested_ = std::make_shared<std::atomic<bool>>(false);
  target->adopt_connection({std::move(released->socket), std::move(released->link), now,
                            *shard_caller_id_, std::exchange(shard_calls_before_handoff_, {}),
                            close_requested_,
                            [self = caf::actor_cast<caf::actor>(this)] {
                              caf::anon_send_exit(self, caf::exit_reason::user_shutdown);
                            },
                            std::move(admission)});
}

/// Closes a link that wasn't handed off. Refuses its shard calls first, because `closing` reports
/// them as received, although they never started.
void inbound_connection_actor::close_link(error reason) {
  if (link() == nullptr)
    return;
  shard_caller_id_.reset();
  for (const auto& each : std::exchange(shard_calls_before_handoff_, {}))
    if (const auto* request = std::get_if<wire::call<calls::request>>(&each))
      static_cast<void>(link()->send(
        wire::call_refused{request->id, make_error(errc::unreachable, reason.message)}));
  link()->close(std::move(reason));
}

/// Asks the `call_network` to close the connection. Returns false if the connection wasn't handed
/// off.
bool inbound_connection_actor::close_if_handed_off() {
  if (close_requested_ != nullptr)
    *close_requested_ = true;
  return close_requested_ != nullptr;
}

// -- requests -------------------------------------------------------------------------------------

/// Rewrites the destination, because the peer may know this node by a different address.
void inbound_connection_actor::pass_to_node(node_mail& message) {
  message.to = local_address_;
  send(node_, std::move(message));
}

/// Checks the quota for store clients. If it is exhausted, sends the reason and closes the
/// connection, so that the peer can try another node.
bool inbound_connection_actor::admit_store_client(std::optional<wire::call_id> id) {
  if (is_store_client_)
    return true;
  auto refusal = limits_->quota.admit_as_store_client(wire::connection_id{this->id()});
  is_store_client_ = refusal.code == errc::none;
  if (is_store_client_)
    return true;
  is_over_quota_ = true;
  if (id)
    static_cast<void>(link()->send(wire::call_refused{*id, refusal}));
  link()->close(std::move(refusal));
  return false;
}

void inbound_connection_actor::pass_to_node(kv::watch_request_batch& batch) {
  if (!admit_store_client({}))
    return;
  forward_watches(forwarded_watches_.extract_forwarded_requests(batch));
  if (!batch.requests.empty())
    send(node_, actors::watch_requests{local_address_, std::move(batch)});
}

template <class Content>
void inbound_connection_actor::pass_to_node(wire::call<Content>& incoming) {
  constexpr bool is_for_store = base::is_one_of<Content, kv::request, kv::store_request>;
  if (is_for_store && !admit_store_client(incoming.id))
    return;
  if (reserve_request_slot(incoming.id))
    request_batch_.all.push_back({actors::client_id{}, incoming.id.value,
                                  std::move(incoming.content), 0, 0, std::move(incoming.by)});
}

/// Counts the request as in flight, or refuses it and returns false if the limit is reached.
bool inbound_connection_actor::reserve_request_slot(wire::call_id id) {
  if (requests_in_flight_ < requests_in_flight_max) {
    ++requests_in_flight_;
    return true;
  }
  static_cast<void>(link()->send(wire::call_refused{id, make_error(errc::overloaded)}));
  return false;
}

void inbound_connection_actor::on_receive_batch_end() {
  if (const auto* names = link()->dns_names_to_confirm(); names != nullptr && !source_lookup_)
    source_lookup_ = confirm_source(*names, source_address_, caf::actor_cast<caf::actor>(this));
  if (!std::exchange(handshake_started_, true))
    limits_->handshakes.mark_handshake_started(wire::connection_id{id()});
  if (link()->phase() == wire::link_phase::closed)
    limits_->handshakes.mark_refused(wire::connection_id{id()}, now_ms());
  if (const auto now = link()->unauthorised_frame_count(); now > reported_unauthorized_count_)
    network_->refusal_counts->add(errc::permission_denied,
                                  now - std::exchange(reported_unauthorized_count_, now));
  if (request_batch_.all.empty())
    return;
  if (node_)
    send(node_, std::exchange(request_batch_, {}));
  else
    request_batch_.all.clear();
}

template <class Reply, class Content>
void inbound_connection_actor::request_from_node(wire::call<Content>& incoming) {
  if (!reserve_request_slot(incoming.id))
    return;
  request(node_, caf::infinite, std::move(incoming.content))
    .then(
      [this, id = incoming.id](Reply& reply) {
        if constexpr (std::is_same_v<Reply, node_status>)
          network_->certificates->add_to(reply, network_->tls.get());
        send_reply(id, std::move(reply));
      },
      [this, id = incoming.id](const caf::error&) {
        send_reply(id, make_error(errc::shutting_down));
      });
}

// -- to the peer ----------------------------------------------------------------------------------

void inbound_connection_actor::handle(actors::client_replies& replies) {
  for (auto& reply : replies.all) {
    const wire::call_id id{reply.attempt};
    const auto bytes = value_bytes(reply.content);
    if (bytes > platform::byte_budget::small_message_bytes_max && is_reply_to_read(reply.content)
        && limits_->memory->is_output_exhausted()) {
      limits_->memory->count_refusal();
      send_reply(id, make_error(errc::overloaded, "Other clients haven't read their replies yet."));
    } else if (bytes < small_reply_bytes_max || !is_open()
               || (has_send_capacity() && queued_replies_.empty())) {
      std::visit([&](auto& content) { send_reply(id, std::move(content)); }, reply.content);
    } else if (queued_reply_bytes_ + bytes > queued_reply_bytes_max) {
      send_reply(id,
                 make_error(errc::overloaded, "The client hasn't read the earlier responses yet."));
    } else {
      queued_reply_bytes_ += bytes;
      queued_replies_.push_back({id, std::move(reply.content)});
      link()->set_queued_bytes(queued_reply_bytes_);
    }
  }
}

std::size_t inbound_connection_actor::queued_bytes() const noexcept {
  return queued_reply_bytes_;
}

void inbound_connection_actor::on_send_capacity() {
  while (!queued_replies_.empty() && has_send_capacity()) {
    auto x = std::move(queued_replies_.front());
    queued_replies_.pop_front();
    queued_reply_bytes_ -= value_bytes(x.content);
    link()->set_queued_bytes(queued_reply_bytes_);
    std::visit([&](auto& content) { send_reply(x.id, std::move(content)); }, x.content);
  }
  send_watch_updates();
}

/// Sends queued watch events, split into frames of limited size so that they don't delay other
/// messages.
void inbound_connection_actor::send_watch_updates() {
  if (!watch_updates_.empty() && has_send_capacity())
    flush_soon();
  while (!watch_updates_.empty() && has_send_capacity()) {
    kv::watch_update_batch out;
    for (std::size_t bytes = 0; !watch_updates_.empty() && bytes < send_buffer_bytes_max;) {
      bytes += payload_size_of(watch_updates_.front());
      out.updates.push_back(std::move(watch_updates_.front()));
      watch_updates_.pop_front();
    }
    if (auto sent = link()->send(out); !sent)
      link()->close(sent.error()); // Clients then continue their watches at another node.
  }
}

/// Sends a reply. A reply that exceeds a frame becomes `response_too_large`, because a retry would
/// fail the same way. Any other send failure closes the connection, so that the caller doesn't wait
/// forever.
template <class Content>
void inbound_connection_actor::send_reply(wire::call_id id, Content content) {
  --requests_in_flight_;
  if (!is_open())
    return;
  result<void> sent;
  if constexpr (std::is_same_v<Content, error>)
    sent = link()->send(wire::call_refused{id, std::move(content)});
  else
    sent = link()->send(wire::call<Content>{id, std::move(content)});
  if (!sent && sent.error().code == errc::invalid_argument)
    sent = link()->send(wire::call_refused{id, make_error(errc::response_too_large)});
  if (!sent)
    link()->close(sent.error());
  flush_soon();
}

template <class Content>
void inbound_connection_actor::send_reply(wire::call_id id, base::boxed<Content> content) {
  send_reply(id, std::move(*content));
}

void inbound_connection_actor::on_exit() {
  if (source_lookup_ != nullptr)
    source_lookup_->cancel();
  cancel_forwarded_watches();
  node_ = nullptr;
  acceptor_ = nullptr;
  queued_replies_.clear();
  watch_updates_.clear();
  connection_actor::on_exit();
}

} // namespace quorate::network
