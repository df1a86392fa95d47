// Handles messages from the remote node: replies and watch events.
#include "actors/network/outbound_connection_actor.hpp"
#include "runtime/base/one_of.hpp"
#include "runtime/wire/principals.hpp"
#include "runtime/wire/watch_frames.hpp"

#include <caf/all.hpp>

#include <set>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::network {

// -- replies --------------------------------------------------------------------------------------

void outbound_connection_actor::on_message(wire::message& received) {
  std::visit(
    [this](auto& message) {
      using type = std::decay_t<decltype(message)>;
      if constexpr (std::is_same_v<type, wire::call_refused>) {
        deliver_reply(message.id, client_side::reply_content{std::move(message.why)});
      } else if constexpr (base::is_one_of<type, wire::call<kv::reply>, wire::call<kv::store_reply>,
                                           wire::call<membership::reconfigure_reply>,
                                           wire::call<ops::question_reply>,
                                           wire::call<ops::nodes_reply>,
                                           wire::call<ops::transfer_reply>>) {
        deliver_reply(message.id, client_side::reply_content{std::move(message.content)});
      } else if constexpr (base::is_one_of<type, wire::call<node_status>,
                                           wire::call<ops::provision_reply>,
                                           wire::call<ops::joined_reply>>) {
        deliver_reply(message.id, actors::node_call_reply{std::move(message.content)});
      } else if constexpr (std::is_same_v<type, kv::watch_update_batch>) {
        handle(message);
      }
    },
    received);
}

outbound_connection_actor::pending_request* outbound_connection_actor::find_pending_request(
  wire::call_id id) {
  const auto found = pending_requests_.find(id);
  return found != pending_requests_.end() ? &found->second : nullptr;
}

void outbound_connection_actor::deliver_reply(wire::call_id id,
                                              client_side::reply_content content) {
  auto* call = find_pending_request(id);
  if (call == nullptr)
    return;
  if (call->reply_to) {
    replies_.add(call->reply_to, {call->client, call->attempt, std::move(content)});
  } else {
    auto* refusal = std::get_if<error>(&content);
    call->promise.deliver(actors::node_call_reply{
      refusal != nullptr ? std::move(*refusal)
                         : make_error(errc::malformed, "The node sent an unexpected response.")});
  }
  pending_requests_.erase(id);
}

void outbound_connection_actor::deliver_reply(wire::call_id id, actors::node_call_reply content) {
  auto* call = find_pending_request(id);
  if (call == nullptr)
    return;
  if (auto* status = std::get_if<node_status>(&content.answer); call->reply_to && status != nullptr)
    replies_.add(call->reply_to, {call->client, call->attempt, std::move(*status)});
  else if (call->reply_to)
    replies_.add(call->reply_to,
                 {call->client, call->attempt,
                  make_error(errc::malformed, "The node sent an unexpected response.")});
  else
    call->promise.deliver(std::move(content));
  pending_requests_.erase(id);
}

void outbound_connection_actor::on_receive_batch_end() {
  replies_.send_batches(*this);
}

// -- watches --------------------------------------------------------------------------------------

actors::watch_replies make_watch_refusals(std::string from, const kv::watch_request_batch& batch,
                                          const error& reason) {
  actors::watch_replies out{std::move(from), {}};
  for (const auto& each : batch.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      out.report.updates.emplace_back(kv::watch_ended{begun->id, reason, {}});
  return out;
}

void outbound_connection_actor::handle(actors::watch_requests& x) {
  has_clients_ = true;
  for (auto& calls : wire::split_into_frames(std::move(x.calls))) {
    wire::collect_watch_principals(calls);
    const bool may_queue = !is_open() && dial_and_check_queue_space();
    if (is_peer_silent()) {
      abandon_watches();
      refuse(current_sender(), calls, silent_peer_error());
    } else if (may_queue) {
      track_connect_deadline(dial_silent_at_ms_);
      connect_queue_.emplace_back(queued_watch_requests{current_sender(), std::move(calls)});
    } else {
      send_watch_requests(current_sender(), calls);
    }
  }
}

void outbound_connection_actor::send_watch_requests(const caf::strong_actor_ptr& reply_to,
                                                    const kv::watch_request_batch& calls) {
  if (!is_open())
    return refuse(reply_to, calls, last_failure_);
  last_used_ms_ = now_ms();
  if (auto sent = link()->send(calls); !sent) {
    // Close the connection, or the watch would wait forever for the unsent request.
    link()->close(sent.error());
    return refuse(reply_to, calls, sent.error());
  }
  for (const auto& each : calls.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      watches_[begun->id] = reply_to;
    else if (const auto* ended = std::get_if<kv::watch_end>(&each))
      watches_.erase(ended->id);
  wake_at(link()->silent_at_ms());
  flush_soon();
}

void outbound_connection_actor::refuse(const caf::strong_actor_ptr& reply_to,
                                       const kv::watch_request_batch& batch, const error& reason) {
  auto out = make_watch_refusals(address_, batch, reason);
  if (!out.report.updates.empty())
    send(caf::actor_cast<caf::actor>(reply_to), std::move(out));
}

/// Cancels the watches at a silent peer. They resume at another node without losing an event.
void outbound_connection_actor::abandon_watches() {
  if (watches_.empty())
    return;
  kv::watch_request_batch cancellations;
  for (const auto& [id, reply_to] : watches_)
    cancellations.requests.emplace_back(kv::watch_end{id});
  cancel_watches();
  send_watch_requests(nullptr, cancellations);
}

/// Cancels all watches after the connection has closed. Notifies their owners directly: a progress
/// mark from the next connection could overtake the hub's notification, and advance the watches
/// past events that they never received.
void outbound_connection_actor::cancel_watches() {
  std::map<caf::strong_actor_ptr, actors::watch_replies> ended;
  for (const auto& [id, reply_to] : std::exchange(watches_, {}))
    ended[reply_to].report.updates.emplace_back(
      kv::watch_ended{id, make_error(errc::unreachable), {}});
  for (auto& [reply_to, replies] : ended) {
    replies.from = address_;
    send(caf::actor_cast<caf::actor>(reply_to), std::move(replies));
  }
}

/// Routes each event to the owner of its watch, and progress notifications to all owners.
void outbound_connection_actor::handle(kv::watch_update_batch& report) {
  std::map<caf::strong_actor_ptr, actors::watch_replies> out;
  const auto route = [&](kv::watch_id id, kv::watch_notification& update) {
    const auto found = watches_.find(id);
    if (found == watches_.end())
      return;
    const auto reply_to = found->second;
    if (std::holds_alternative<kv::watch_ended>(update))
      watches_.erase(found);
    out[reply_to].report.updates.push_back(std::move(update));
  };
  for (auto& update : report.updates) {
    if (const auto* mark = std::get_if<kv::watch_mark>(&update)) {
      std::set<caf::strong_actor_ptr> all;
      for (const auto& [id, reply_to] : watches_)
        all.insert(reply_to);
      for (const auto& reply_to : all)
        out[reply_to].report.updates.emplace_back(*mark);
    } else if (const auto* begun = std::get_if<kv::watch_begun>(&update)) {
      route(begun->id, update);
    } else if (const auto* batch = std::get_if<kv::watch_batch>(&update)) {
      route(batch->id, update);
    } else {
      route(std::get<kv::watch_ended>(update).id, update);
    }
  }
  for (auto& [reply_to, replies] : out) {
    replies.from = address_;
    send(caf::actor_cast<caf::actor>(reply_to), std::move(replies));
  }
}

} // namespace quorate::network
