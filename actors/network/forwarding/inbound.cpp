// Inbound connections: forwards requests for nodes that the peer can't reach itself.
#include "actors/network/inbound_connection_actor.hpp"
#include "runtime/wire/forwarding.hpp"

#include <caf/all.hpp>

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace quorate::network {

namespace {

/// The timeout of a forwarded request. It exceeds any caller's timeout for one attempt.
constexpr std::uint64_t forwarded_request_timeout_ms = 60'000;
/// The timeout for connecting to the destination of a forwarded request. Short, so that the caller
/// can soon try another node.
constexpr std::uint64_t forward_connect_timeout_ms = 1'000;

bool is_store_request(const wire::enclosed_request& x) {
  const auto request_kind = static_cast<wire::kind>(x.kind);
  return request_kind == wire::kind::kv_request || request_kind == wire::kind::store_request;
}

} // namespace

/// Forwards `message` and returns false if it is addressed to another node. Returns true if this
/// node should handle it. A request to forward to this node itself, which the caller may know by
/// another address, is unwrapped in place.
bool inbound_connection_actor::unwrap_or_forward(wire::message& message) {
  auto* wrapper = std::get_if<wire::call<wire::forward_request>>(&message);
  if (wrapper == nullptr)
    return true;
  if (wrapper->content.to != local_address_) {
    forward(*wrapper);
    return false;
  }
  const auto id = wrapper->id;
  const auto& caller = link()->peer();
  auto inside = wire::unwrap_request(
    {id, {caller.role, caller.name, std::move(wrapper->content.request)}},
    network_->tls != nullptr);
  if (inside)
    message = std::move(*inside);
  else
    static_cast<void>(link()->send(wire::call_refused{id, inside.error()}));
  return static_cast<bool>(inside);
}

/// Forwards the request with the peer's authenticated role and name.
void inbound_connection_actor::forward(wire::call<wire::forward_request>& call) {
  if (is_store_request(call.content.request) && !admit_store_client(call.id))
    return;
  if (!reserve_request_slot(call.id))
    return;
  const auto& caller = link()->peer();
  auto waiting = std::make_shared<wire::forwarded_request>(
    wire::forwarded_request{caller.role, caller.name, std::move(call.content.request)});
  request(node_, caf::infinite, actors::forwarding_question{call.content.to, caller.role})
    .then(
      [this, id = call.id, to = call.content.to,
       waiting](const actors::forwarding_decision& decision) {
        if (decision.refusal.code != errc::none)
          return send_reply(id, decision.refusal);
        forward(id, to, std::move(*waiting));
      },
      [this, id = call.id](const caf::error&) { send_reply(id, make_error(errc::shutting_down)); });
}

/// Sends a forwarded request to the node at `address`. The reply arrives as `client_replies`, like
/// replies from the local node.
void inbound_connection_actor::forward(wire::call_id id, const std::string& address,
                                       wire::forwarded_request content) {
  auto out = std::make_shared<actors::client_requests>();
  out->all.push_back({actors::client_id{}, id.value, std::move(content),
                      now_ms() + forwarded_request_timeout_ms,
                      now_ms() + forward_connect_timeout_ms});
  request(process_.hub, caf::infinite, actors::find_peer{address})
    .then(
      [this, id, out](const caf::actor& node) {
        if (node)
          send(node, std::move(*out));
        else
          send_reply(id, make_error(errc::unreachable));
      },
      [this, id](const caf::error&) { send_reply(id, make_error(errc::shutting_down)); });
}

// -- watches that are forwarded because the local node has no log ---------------------------------

namespace {

kv::watch_id next_forwarded_watch_id() {
  static std::atomic<std::uint64_t> last{wire::first_forwarded_watch_id.value};
  return kv::watch_id{++last};
}

} // namespace

void inbound_connection_actor::handle(actors::watch_replies& replies) {
  wire::forwarded_watches::requests_by_address begun;
  for (auto& update : replies.report.updates) {
    if (replies.from != local_address_) {
      if (!forwarded_watches_.translate_to_client_id(update))
        continue;
    } else if (auto* mark = std::get_if<kv::watch_mark>(&update)) {
      forwarded_watches_.exclude_from(*mark);
    } else if (auto next = forwarded_watches_.forward_if_refused(update,
                                                                 next_forwarded_watch_id())) {
      begun[next->address].requests.emplace_back(std::move(next->request));
      continue;
    }
    watch_updates_.push_back(std::move(update));
  }
  forward_watches(std::move(begun));
  send_watch_updates();
}

void inbound_connection_actor::forward_watches(wire::forwarded_watches::requests_by_address calls) {
  for (auto& [address, batch] : calls) {
    auto out = std::make_shared<actors::watch_requests>(
      actors::watch_requests{address, std::move(batch)});
    // Look the peer up each time, because idle connections are closed.
    request(process_.hub, caf::infinite, actors::find_peer{address})
      .then(
        [this, out](const caf::actor& node) {
          if (!node)
            return;
          watch_servers_[out->to] = node;
          send(node, std::move(*out));
        },
        [](const caf::error&) {});
  }
}

/// Cancels the forwarded watches; the serving nodes can't notice that this peer has disconnected.
void inbound_connection_actor::cancel_forwarded_watches() {
  for (auto& [address, cancellations] : forwarded_watches_.cancel_all())
    if (const auto known = watch_servers_.find(address); known != watch_servers_.end())
      send(known->second, actors::watch_requests{address, std::move(cancellations)});
  watch_servers_.clear();
}

} // namespace quorate::network
