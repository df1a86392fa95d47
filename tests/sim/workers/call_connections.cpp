#include "tests/sim/workers/call_connections.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::sim {

namespace {

constexpr micros handshake_timeout = seconds(1);

} // namespace

bool call_connections::is_isolated(const call_peer* peer) const {
  const auto found = isolated_until_.find(peer);
  return found != isolated_until_.end() && world_.now() < found->second;
}

/// Returns an arrival time that preserves the order on the connection.
micros call_connections::next_arrival_time(micros& last) {
  last = std::max(last, world_.now() + world_.net().latency(rng_));
  return last;
}

// -- connections ----------------------------------------------------------------------------------------------------

void call_connections::connect(call_peer& from, const std::string& address) {
  const auto found = peers_by_address_.find(address);
  auto* callee = found != peers_by_address_.end() ? found->second : nullptr;
  auto link = std::make_shared<channel>();
  link->calling_peer = &from;
  link->called_peer = callee;
  link->callee_address = address;
  link->id = calls::caller_id{++last_channel_id_};
  channels_.emplace(link->id, link);
  if (callee == nullptr || is_isolated(&from) || is_isolated(callee)) {
    link->is_broken = link->closed_at_callee = true;
    return world_.time().after(world_.net().latency(rng_), [this, link] { close_at_caller(link); });
  }
  world_.time().after(world_.net().latency(rng_), [this, link] {
    link->called_peer->run_when_active([this, link] { accept(link); });
  });
  world_.time().after(handshake_timeout, [this, link] {
    if (!link->is_open && !link->is_broken)
      break_channel(link);
  });
}

/// Accepts a connection at the callee. First closes the same caller's older connections, so that
/// their requests in flight are dropped.
void call_connections::accept(const channel_ptr& link) {
  if (link->closed_at_callee)
    return;
  std::vector<channel_ptr> before;
  for (const auto& [id, each] : channels_)
    if (id < link->id && each->calling_peer == link->calling_peer
        && each->called_peer == link->called_peer && !each->closed_at_callee)
      before.push_back(each);
  for (const auto& older : before) {
    break_channel(older);
    older->closed_at_callee = true;
    if (older->closed_at_caller)
      channels_.erase(older->id);
    older->called_peer->on_caller_disconnected(older->id);
  }
  world_.time().at(next_arrival_time(link->last_reply_arrival), [link] {
    link->calling_peer->run_when_active([link] {
      if (link->closed_at_caller)
        return;
      link->is_open = true;
      link->calling_peer->on_open(link->callee_address);
    });
  });
}

void call_connections::refuse_unread_calls(channel& link) {
  std::set<wire::call_id> refused;
  for (auto& each : link.unanswered_calls.refuse_unread(link.received_call_count)) {
    refused.insert(each.id);
    link.calling_peer->on_refused(std::move(each));
  }
  require(refused == link.unread_calls, "a graceful shutdown refuses exactly the unread calls",
          "refused", refused.size(), "unread", link.unread_calls.size());
}

void call_connections::close_at_caller(const channel_ptr& link) {
  link->calling_peer->run_when_active([this, link] {
    if (std::exchange(link->closed_at_caller, true))
      return;
    if (link->closed_at_callee)
      channels_.erase(link->id);
    if (link->has_closing_handshake)
      refuse_unread_calls(*link);
    link->calling_peer->on_closed(link->callee_address,
                                  make_error(errc::unreachable, "The connection has ended."));
  });
}

void call_connections::close_at_callee(const channel_ptr& link) {
  link->called_peer->run_when_active([this, link] {
    if (std::exchange(link->closed_at_callee, true))
      return;
    if (link->closed_at_caller)
      channels_.erase(link->id);
    link->called_peer->on_caller_disconnected(link->id);
  });
}

/// Breaks a connection. Requests in flight may still arrive; both sides notice after a delay.
void call_connections::break_channel(const channel_ptr& link) {
  if (std::exchange(link->is_broken, true))
    return;
  if (rng_.chance(50))
    link->requests.clear();
  link->replies.clear();
  world_.time().after(rng_.between(ms(1), ms(300)), [this, link] { close_at_caller(link); });
  world_.time().at(
    std::max(world_.now() + rng_.between(ms(1), ms(300)), link->last_request_arrival),
    [this, link] { close_at_callee(link); });
}

void call_connections::isolate(const call_peer& peer, micros duration) {
  auto& until = isolated_until_[&peer];
  until = std::max(until, world_.now() + duration);
  for (const auto& [id, x] : channels_)
    if (x->calling_peer == &peer || x->called_peer == &peer)
      break_channel(x);
}

void call_connections::disconnect_callers(const call_peer& callee) {
  for (const auto& [id, link] : channels_)
    if (link->called_peer == &callee && !link->is_broken)
      link->has_closing_handshake = true;
}

void call_connections::remove_peer(const call_peer& peer) {
  for (auto& [address, each] : peers_by_address_)
    if (each == &peer)
      each = nullptr;
  for (const auto& [id, line] : channels_) {
    const auto link = line;
    if ((link->calling_peer != &peer && link->called_peer != &peer)
        || std::exchange(link->is_broken, true))
      continue;
    if (link->called_peer == &peer)
      world_.time().at(next_arrival_time(link->last_reply_arrival),
                       [this, link] { close_at_caller(link); });
    else
      world_.time().at(next_arrival_time(link->last_request_arrival),
                       [this, link] { close_at_callee(link); });
  }
}

// -- messages -------------------------------------------------------------------------------------

bool call_connections::send(const call_peer& from, const std::string& address,
                            wire::call<calls::request> message) {
  const auto found = std::find_if(channels_.rbegin(), channels_.rend(), [&](const auto& each) {
    return each.second->calling_peer == &from && each.second->callee_address == address;
  });
  if (found == channels_.rend() || !found->second->is_open || found->second->closed_at_caller)
    return false;
  const auto& link = found->second;
  link->unanswered_calls.on_sent(message.id);
  link->unread_calls.insert(message.id);
  if (link->is_broken)
    return true; // The sender has not noticed the break yet.
  link->requests.push_back(std::move(message));
  world_.time().at(next_arrival_time(link->last_request_arrival), [link] {
    link->called_peer->run_when_active([link] {
      if (link->requests.empty() || link->closed_at_callee)
        return;
      auto next = std::move(link->requests.front());
      link->requests.pop_front();
      ++link->received_call_count;
      link->unread_calls.erase(next.id);
      link->called_peer->on_request(link->id, std::move(next));
    });
  });
  return true;
}

void call_connections::send_reply(calls::caller_id to, reply_or_refusal message) {
  const auto found = channels_.find(to);
  if (found == channels_.end() || found->second->is_broken)
    return;
  const auto& link = found->second;
  link->replies.push_back(std::move(message));
  world_.time().at(next_arrival_time(link->last_reply_arrival), [link] {
    link->calling_peer->run_when_active([link] {
      if (link->replies.empty() || link->closed_at_caller)
        return;
      auto next = std::move(link->replies.front());
      link->replies.pop_front();
      link->unanswered_calls.on_answered(std::visit([](const auto& x) { return x.id; }, next));
      if (auto* reply = std::get_if<wire::call<calls::reply>>(&next))
        link->calling_peer->on_reply(std::move(*reply));
      else
        link->calling_peer->on_refused(std::get<wire::call_refused>(std::move(next)));
    });
  });
}

} // namespace quorate::sim
