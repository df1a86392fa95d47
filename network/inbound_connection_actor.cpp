#include "network/inbound_connection_actor.hpp"

#include "network/calls/call_network.hpp"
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
constexpr bool is_client_call = base::is_one_of<
  T, wire::call<kv::request>, wire::call<kv::store_request>,
  wire::call<membership::reconfigure_request>, wire::call<ops::question>,
  wire::call<ops::nodes_request>, wire::call<ops::transfer_request>>;

/// Shorter values are sent at once, without waiting for room.
constexpr std::size_t small_value_bytes = std::size_t{4} << 10;

std::size_t bytes_of(const std::vector<kv::record>& result) {
  std::size_t out = 0;
  for (const auto& each : result)
    out += each.key.size() + each.value.size();
  return out;
}

std::size_t bytes_of(const kv::txn_result& x) {
  std::size_t out = 0;
  for (const auto& block : x.blocks)
    for (const auto& step : block.steps) {
      if (const auto* found = std::get_if<kv::range_result>(&step))
        out += bytes_of(found->records);
      else if (const auto* erased = std::get_if<kv::erase_done>(&step))
        out += bytes_of(erased->previous);
      else if (const auto* put = std::get_if<kv::put_done>(&step); put != nullptr && put->previous)
        out += put->previous->value.size();
    }
  return out;
}

std::size_t bytes_of(const kv::store_reply& x) {
  if (const auto* range = std::get_if<kv::range_reply>(&x))
    return bytes_of(range->found.records);
  if (const auto* read = std::get_if<kv::txn_read_reply>(&x))
    return bytes_of(read->found);
  if (const auto* image = std::get_if<kv::image_part>(&x))
    return image->content.size();
  if (const auto* polled = std::get_if<kv::poll_reply>(&x))
    return std::accumulate(
      polled->jobs.begin(), polled->jobs.end(), std::size_t{0},
      [](std::size_t sum, const kv::assigned_job& job) { return sum + job.value.size(); });
  const auto* changed = std::get_if<kv::change_result>(&x);
  return changed != nullptr ? bytes_of(changed->results) : 0;
}

std::size_t bytes_of(const kv::watch_notification& x) {
  const auto* batch = std::get_if<kv::watch_batch>(&x);
  std::size_t out = 0;
  if (batch != nullptr)
    for (const auto& each : batch->events)
      out += each.current.key.size() + each.current.value.size()
             + (each.previous ? each.previous->value.size() : 0);
  return out;
}

/// Bytes of the values in an answer. Answers of other kinds are small, or rare.
std::size_t value_bytes(const client_side::reply_content& x) {
  if (const auto* store = std::get_if<kv::store_reply>(&x))
    return bytes_of(*store);
  const auto* reply = std::get_if<kv::reply>(&x);
  if (reply == nullptr)
    return 0;
  if (const auto* read = std::get_if<kv::read_result>(reply))
    return read->value ? read->value->size() : 0;
  const auto* written = std::get_if<kv::write_result>(reply);
  return written != nullptr && written->current ? written->current->size() : 0;
}

} // namespace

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
  own_address_ = network_->self->get().address;
  take_socket(std::exchange(socket_, -1), false);
  greet(false);
  return {
    [this](actors::client_replies& replies) { handle(replies); },
    [this](actors::watch_replies& x) { handle(x); },
    [this](actors::evict_client) {
      if (end_calls())
        return;
      if (link() != nullptr)
        link()->close(
          make_error(errc::overloaded, "The process's budget of open files has shrunk."));
      flush_soon();
    },
    // -- the acceptor
    [this](actors::dismissed) {
      node_ = nullptr;
      if (end_calls())
        return quit();
      if (link() != nullptr)
        link()->close(make_error(errc::shutting_down));
      flush_soon();
    },
    // -- itself
    [this](actors::flush x) {
      if (calls_of_)
        hand_over_calls();
      handle(x);
    },
    [this](actors::alarm x) { handle(x); },
  };
}

error inbound_connection_actor::admit(const wire::hello& theirs) {
  return limits_->quota.admit(wire::connection_id{id()}, theirs.role);
}

void inbound_connection_actor::on_open() {
  send(acceptor_, actors::peer_identified{});
}

void inbound_connection_actor::on_end(wire::close_cause end, const error& why) {
  if (end == wire::close_cause::closed_locally && why.code != errc::shutting_down)
    network_->refused->add(why.code);
  network_->foreign_clusters->add({}, why);
  quit();
}

// -- from the other end ---------------------------------------------------------------------------

void inbound_connection_actor::on_message(wire::message& received) {
  if (!node_ || refused_ || is_for_calls(received) || !unwrap_or_forward(received))
    return;
  const auto& peer = link()->peer();
  wire::resolve_principals(
    received, {peer.role, peer.name, peer.versions.feature_level, network_->tls != nullptr});
  std::visit(
    [this](auto& message) {
      using type = std::decay_t<decltype(message)>;
      if constexpr (std::is_same_v<
                      type,
                      node_mail> || std::is_same_v<type, kv::watch_calls> || is_client_call<type>)
        pass_on(message);
      else if constexpr (std::is_same_v<type, wire::call<ops::status_request>>)
        request_of_node<node_status>(message);
      else if constexpr (base::is_one_of<type, wire::call<membership::provision_request>,
                                         wire::call<membership::forced_provision_request>>)
        request_of_node<ops::provision_reply>(message);
      else if constexpr (std::is_same_v<type, wire::call<ops::joined_request>>)
        request_of_node<ops::joined_reply>(message);
    },
    received);
}

// -- calls to the holders of shards ---------------------------------------------------------------

bool inbound_connection_actor::is_for_calls(wire::message& x) {
  if (calls_of_) {
    first_calls_.push_back(std::move(x));
    return true;
  }
  const auto* opening = std::get_if<calls::open_channel>(&x);
  if (opening == nullptr)
    return false;
  calls_of_ = opening->caller;
  flush_soon();
  return true;
}

void inbound_connection_actor::hand_over_calls() {
  if (calls_unwanted_ != nullptr)
    return;
  const auto now = now_ms();
  auto released = network_->calls != nullptr ? release() : std::nullopt;
  if (!released) {
    if (link() != nullptr)
      link()->close(make_error(errc::overloaded, "There is no free connection slot for calls."));
    return;
  }
  calls_unwanted_ = std::make_shared<std::atomic<bool>>(false);
  network_->calls->adopt({std::move(released->socket), std::move(released->link), now, *calls_of_,
                          std::exchange(first_calls_, {}), calls_unwanted_,
                          [self = caf::actor_cast<caf::actor>(this)] {
                            caf::anon_send_exit(self, caf::exit_reason::user_shutdown);
                          }});
}

/// False: the connection isn't for calls, or still this actor's.
bool inbound_connection_actor::end_calls() {
  if (calls_unwanted_ != nullptr)
    *calls_unwanted_ = true;
  return calls_unwanted_ != nullptr;
}

// -- requests -------------------------------------------------------------------------------------

/// The peer may know this node by another address than the node itself.
void inbound_connection_actor::pass_on(node_mail& mail) {
  mail.to = own_address_;
  send(node_, std::move(mail));
}

/// A peer for which there is no room gets the reason and is closed: another node may have room for
/// it.
bool inbound_connection_actor::may_use_store(std::optional<wire::call_id> id) {
  if (uses_store_)
    return true;
  auto refusal = limits_->quota.admit_to_store(wire::connection_id{this->id()});
  uses_store_ = refusal.code == errc::none;
  if (uses_store_)
    return true;
  refused_ = true;
  if (id)
    static_cast<void>(link()->send(wire::call_refused{*id, refusal}));
  link()->close(std::move(refusal));
  return false;
}

void inbound_connection_actor::pass_on(kv::watch_calls& x) {
  if (!may_use_store({}))
    return;
  watch_elsewhere(elsewhere_.take_forwarded(x));
  if (!x.requests.empty())
    send(node_, actors::watch_requests{own_address_, std::move(x)});
}

template <class Content>
void inbound_connection_actor::pass_on(wire::call<Content>& x) {
  constexpr bool of_store = base::is_one_of<Content, kv::request, kv::store_request>;
  if (of_store && !may_use_store(x.id))
    return;
  if (has_room_for_call(x.id))
    requests_.all.push_back(
      {actors::client_id{}, x.id.value, std::move(x.content), 0, 0, std::move(x.by)});
}

/// Counts the call if there is room for it.
bool inbound_connection_actor::has_room_for_call(wire::call_id id) {
  if (calls_ < calls_max) {
    ++calls_;
    return true;
  }
  static_cast<void>(link()->send(wire::call_refused{id, make_error(errc::overloaded)}));
  return false;
}

void inbound_connection_actor::on_messages_end() {
  if (!std::exchange(greeting_begun_, true))
    limits_->handshakes.handshake_started(wire::connection_id{id()});
  if (link()->phase() == wire::link_phase::ended)
    limits_->handshakes.refused(wire::connection_id{id()}, now_ms());
  if (const auto now = link()->unauthorised(); now > unauthorised_)
    network_->refused->add(errc::not_authorised, now - std::exchange(unauthorised_, now));
  if (requests_.all.empty())
    return;
  if (node_)
    send(node_, std::exchange(requests_, {}));
  else
    requests_.all.clear();
}

template <class Reply, class Content>
void inbound_connection_actor::request_of_node(wire::call<Content>& x) {
  if (!has_room_for_call(x.id))
    return;
  request(node_, caf::infinite, std::move(x.content))
    .then(
      [this, id = x.id](Reply& reply) { send_answer(id, std::move(reply)); },
      [this, id = x.id](const caf::error&) { send_answer(id, make_error(errc::shutting_down)); });
}

// -- to the other end -----------------------------------------------------------------------------

void inbound_connection_actor::handle(actors::client_replies& replies) {
  for (auto& reply : replies.all) {
    const wire::call_id id{reply.attempt};
    const auto bytes = value_bytes(reply.content);
    if (bytes < small_value_bytes || !is_open() || (has_room() && answers_.empty())) {
      std::visit([&](auto& content) { send_answer(id, std::move(content)); }, reply.content);
    } else if (waiting_bytes_ + bytes > waiting_bytes_max) {
      send_answer(
        id, make_error(errc::overloaded, "The client hasn't read the earlier responses yet."));
    } else {
      waiting_bytes_ += bytes;
      answers_.push_back({id, std::move(reply.content)});
    }
  }
}

std::size_t inbound_connection_actor::queued_bytes() const noexcept {
  return waiting_bytes_;
}

void inbound_connection_actor::on_room() {
  while (!answers_.empty() && has_room()) {
    auto x = std::move(answers_.front());
    answers_.pop_front();
    waiting_bytes_ -= value_bytes(x.content);
    std::visit([&](auto& content) { send_answer(x.id, std::move(content)); }, x.content);
  }
  send_watch_news();
}

/// Sends events in frames that are small enough for other messages to come between.
void inbound_connection_actor::send_watch_news() {
  if (!watch_news_.empty() && has_room())
    flush_soon();
  while (!watch_news_.empty() && has_room()) {
    kv::watch_report out;
    for (std::size_t bytes = 0; !watch_news_.empty() && bytes < sent_ahead_max;) {
      bytes += bytes_of(watch_news_.front());
      out.updates.push_back(std::move(watch_news_.front()));
      watch_news_.pop_front();
    }
    if (auto sent = link()->send(out); !sent)
      link()->close(sent.error()); // Clients then continue their watches at another node.
  }
}

/// An answer that is longer than a frame is refused by name: asked again, it would be as long. If
/// an answer can't be sent for another reason, its caller would wait for ever, so the connection is
/// closed.
template <class Content>
void inbound_connection_actor::send_answer(wire::call_id id, Content content) {
  --calls_;
  if (!is_open())
    return;
  result<void> sent;
  if constexpr (std::is_same_v<Content, error>)
    sent = link()->send(wire::call_refused{id, std::move(content)});
  else
    sent = link()->send(wire::call<Content>{id, std::move(content)});
  if (!sent && sent.error().code == errc::invalid_argument)
    sent = link()->send(wire::call_refused{id, make_error(errc::answer_too_long)});
  if (!sent)
    link()->close(sent.error());
  flush_soon();
}

template <class Content>
void inbound_connection_actor::send_answer(wire::call_id id, base::boxed<Content> content) {
  send_answer(id, std::move(*content));
}

void inbound_connection_actor::on_exit() {
  end_watches_elsewhere();
  node_ = nullptr;
  acceptor_ = nullptr;
  answers_.clear();
  watch_news_.clear();
  connection_actor::on_exit();
}

} // namespace quorate::network
