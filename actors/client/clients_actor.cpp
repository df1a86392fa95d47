#include "actors/client/clients_actor.hpp"

#include "runtime/base/one_of.hpp"
#include "runtime/client/requests.hpp"
#include "runtime/wire/forwarding.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::actors {

namespace {

/// Wraps a request for the node at `address`, so that another node can forward it.
client_side::request_content enclosed_for(std::string address, client_side::request_content content,
                                          const principal& by) {
  return std::visit(
    [&](auto& x) -> client_side::request_content {
      if constexpr (base::is_one_of<std::decay_t<decltype(x)>, wire::forward_request,
                                    wire::forwarded_request>)
        return std::move(x);
      else
        return wire::forward_request{std::move(address), wire::encode_for_forwarding(x, by)};
    },
    content);
}

} // namespace

clients_actor::clients_actor(caf::actor_config& config, process shared)
  : event_actor(config),
    process_(std::move(shared)),
    watch_client_({}, base::random{id()}) {
  // nop
}

const char* clients_actor::name() const {
  return "clients";
}

// -- messages -------------------------------------------------------------------------------------

caf::behavior clients_actor::make_behavior() {
  send(process_.hub, client_up{});
  return {
    // -- users
    [this](open_client& x) { open(x); },
    [this](client_call& call) { handle(call); },
    [this](const close_client& x) {
      close(x.client);
      flush_soon(); // If this client kept the leases of all alive, another has to go on.
    },
    [this](open_watch& x) { open(x); },
    [this](const acknowledge_watch& x) {
      watch_client_.acknowledge(x.id);
      flush_soon();
    },
    [this](const request_watch_progress& x) {
      watch_client_.request_progress(x.id, x.reached);
      flush_soon();
    },
    [this](const close_watch& x) {
      watches_.erase(x.id);
      watch_client_.cancel(x.id);
      flush_soon();
    },
    [this](keep_lease_alive& x) { keep_alive(x); },
    [this](const stop_renewing_lease& x) { forget(x.lease); },
    [this](dismissed) { quit(); },
    // -- nodes
    [this](client_replies& replies) { handle(replies); },
    [this](watch_replies& x) {
      for (auto& each : x.report.updates)
        watch_client_.on_node_message(x.from, std::move(each), now_ms());
      flush_soon();
    },
    // -- the hub
    [this](nodes_changed& news) {
      addresses_ = std::move(news.addresses);
      own_ = std::move(news.own);
      for (auto& [which, x] : clients_)
        x.caller.set_node_addresses(addresses_, own_);
      watch_client_.set_node_addresses(addresses_, own_, now_ms());
      flush_soon();
    },
    [this](peer_found& peer) { peers_[std::move(peer.address)] = std::move(peer.node); },
    [this](const peer_closed& peer) { on_peer_closed(peer.address); },
    // -- itself
    [this](alarm x) {
      if (alarm_ms_ == x.at_ms)
        alarm_ms_.reset();
      wake();
    },
    [this](flush) { act(); },
  };
}

void clients_actor::open(open_client& x) {
  auto& added = clients_
                  .emplace(x.client, client_state{client_side::caller{std::move(x.options),
                                                                      base::random{x.seed}},
                                                  1,
                                                  {},
                                                  0,
                                                  false})
                  .first->second;
  if (!addresses_.empty())
    added.caller.set_node_addresses(addresses_, own_);
}

void clients_actor::close(client_id id) {
  const auto found = clients_.find(id);
  if (found == clients_.end())
    return;
  auto& client = found->second;
  client.caller.stop(errc::shutting_down);
  finish(client, client.caller.take_effects().finished_calls);
  due_.erase({client.due_ms, id});
  clients_.erase(id);
  for (auto next = watches_.begin(); next != watches_.end();) {
    const auto watch = next++;
    if (watch->second.client != id)
      continue;
    watch_client_.cancel(watch->first);
    const auto callback = std::move(watch->second.callback);
    watches_.erase(watch);
    callback(make_error(errc::shutting_down));
  }
  std::vector<lease_id> kept;
  for (const auto& [lease, owner] : leases_)
    if (owner.client == id)
      kept.push_back(lease);
  for (const auto lease : kept)
    end_lease(lease, make_error(errc::shutting_down));
}

void clients_actor::open(open_watch& x) {
  const auto owner = clients_.find(x.client);
  if (owner == clients_.end())
    return x.callback(make_error(errc::shutting_down));
  watches_[x.request.id] = {x.client, std::move(x.callback)};
  watch_client_.start(std::move(x.request), x.progress, now_ms(),
                      std::min(x.at_most_ms, owner->second.caller.deadline_ms()));
  flush_soon();
}

void clients_actor::handle(client_call& call) {
  const auto found = clients_.find(call.client);
  if (found == clients_.end())
    return call.done(make_error(errc::shutting_down));
  if (auto* witness = client_side::witness_in(call.request); witness && process_.witness)
    *witness = process_.witness->load();
  submit(call.client, found->second, std::move(call.request), std::move(call.done),
         {call.at_most_ms, std::move(call.by), std::move(call.abandoned)});
}

void clients_actor::submit(client_id which, client_state& x, client_side::client_request what,
                           std::function<void(client_side::client_reply)> answered,
                           client_side::submit_options terms) {
  const client_side::call_id id{x.next_call++};
  x.callbacks.emplace(id, std::move(answered));
  x.caller.submit(id, std::move(what), now_ms(), std::move(terms));
  touch(which, x);
}

void clients_actor::handle(client_replies& replies) {
  const auto now = now_ms();
  for (auto& reply : replies.all) {
    const auto found = clients_.find(reply.client);
    if (found == clients_.end())
      continue; // The client was closed meanwhile.
    found->second.caller.on_reply(reply.attempt, std::move(reply.content), now);
    touch(reply.client, found->second);
  }
}

void clients_actor::on_peer_closed(const std::string& address) {
  peers_.erase(address);
  const auto now = now_ms();
  for (auto& [which, x] : clients_) {
    x.caller.on_disconnect(address, now);
    touch(which, x);
  }
  watch_client_.on_disconnect(address, now);
  flush_soon();
}

void clients_actor::wake() {
  const auto now = now_ms();
  watch_client_.tick(now);
  for (auto next = due_.begin(); next != due_.end() && next->first <= now; ++next) {
    auto& x = clients_.at(next->second);
    x.caller.tick(now);
    touch(next->second, x);
  }
  flush_soon(); // Sets the next alarm, if nothing was due yet.
}

// -- leases ---------------------------------------------------------------------------------------

void clients_actor::keep_alive(keep_lease_alive& x) {
  if (clients_.count(x.client) == 0)
    return x.callback(make_error(errc::shutting_down));
  const auto age = std::max(boottime() - x.validity.renewal_sent_at, std::chrono::milliseconds{0});
  const auto now = now_ms();
  const auto age_ms = std::min(static_cast<std::uint64_t>(age.count()), now);
  leases_[x.lease] = {x.client, std::move(x.callback)};
  renewals_.on_renewed(x.lease, static_cast<std::uint64_t>(x.validity.ttl.count()), now - age_ms);
  flush_soon();
}

void clients_actor::forget(lease_id which) {
  leases_.erase(which);
  renewals_.remove(which);
}

void clients_actor::end_lease(lease_id which, const error& why) {
  const auto found = leases_.find(which);
  if (found == leases_.end())
    return;
  const auto callback = std::move(found->second.callback);
  forget(which);
  callback(why);
}

void clients_actor::renew_leases() {
  const auto now = now_ms();
  for (const auto id : renewals_.take_expired_leases(now))
    end_lease(id, make_error(errc::deadline_exceeded,
                             "The lease expired, because no keep-alive arrived within its TTL."));
  auto due = renewals_.take_leases_to_renew(now);
  if (due.empty())
    return;
  const auto client = leases_.at(due.front()).client;
  client_side::client_request request{kv::store_request{kv::keep_alive_request{due}}};
  submit(client, clients_.at(client), std::move(request),
         [this, due_ids = std::move(due), asked = boottime()](
           const client_side::client_reply& answer) { handle_renewal(due_ids, asked, answer); });
}

void clients_actor::handle_renewal(const std::vector<lease_id>& ids,
                                   std::chrono::milliseconds asked,
                                   const client_side::client_reply& answer) {
  const auto* store = std::get_if<kv::store_reply>(&answer);
  const auto* reply = store != nullptr ? std::get_if<kv::lease_reply>(store) : nullptr;
  const auto now = now_ms();
  if (reply == nullptr)
    return renewals_.on_renewal_failed(ids, now);
  const auto age = static_cast<std::uint64_t>((boottime() - asked).count());
  for (const auto& each : reply->leases) {
    const auto found = leases_.find(each.lease);
    if (found == leases_.end())
      continue;
    if (each.ttl_ms == 0) {
      end_lease(each.lease, make_error(errc::lease_unknown));
      continue;
    }
    renewals_.on_renewed(each.lease, each.ttl_ms, now - std::min(age, now));
    found->second.callback(lease_validity{asked, std::chrono::milliseconds{each.ttl_ms}});
  }
}

// -- effects --------------------------------------------------------------------------------------

void clients_actor::touch(client_id which, client_state& x) {
  if (!std::exchange(x.touched, true))
    touched_.push_back(which);
  flush_soon();
}

void clients_actor::flush_soon() {
  if (!std::exchange(flushes_soon_, true))
    send(this, flush{});
}

void clients_actor::act() {
  flushes_soon_ = false;
  renew_leases();
  for (auto which : std::exchange(touched_, {}))
    if (const auto found = clients_.find(which); found != clients_.end())
      act_for(which, found->second);
  send_requests();
  send_watch_requests();
  set_alarm();
}

void clients_actor::act_for(client_id id, client_state& client) {
  client.touched = false;
  auto todo = client.caller.take_effects();
  for (auto& request : todo.requests) {
    if (!request.forward_to.empty())
      request.content = enclosed_for(std::move(request.forward_to), std::move(request.content),
                                     request.requester);
    auto& batch = outbox_[request.address];
    batch.all.push_back({id, request.attempt_id, std::move(request.content), request.deadline_ms,
                         request.connect_deadline_ms, std::move(request.requester)});
  }
  schedule(id, client);
  finish(client, std::move(todo.finished_calls));
}

void clients_actor::finish(client_state& x, std::vector<client_side::finished_call> calls) {
  for (auto& call : calls) {
    const auto waiting = x.callbacks.find(call.id);
    const auto callback = std::move(waiting->second);
    x.callbacks.erase(waiting);
    callback(std::move(call.content));
  }
}

/// Callers repeat a request that isn't answered, so CAF needs no timeout for it.
void clients_actor::send_requests() {
  for (auto& [to, batch] : outbox_) {
    if (batch.all.empty())
      continue;
    const auto known = peers_.find(to);
    if (known == peers_.end())
      batch.to = to;
    send(known != peers_.end() ? known->second : process_.hub, std::exchange(batch, {}));
  }
}

void clients_actor::send_watch_requests() {
  auto todo = watch_client_.take_effects();
  for (auto& [to, calls] : todo.requests_by_node) {
    const auto known = peers_.find(to);
    send(known != peers_.end() ? known->second : process_.hub,
         watch_requests{to, std::move(calls)});
  }
  notify_watchers(std::move(todo.notifications));
}

/// An error ends the watch.
void clients_actor::notify_watchers(
  std::vector<std::pair<kv::watch_id, client_side::watch_notification>> news) {
  for (auto& [id, event] : news) {
    const auto found = watches_.find(id);
    if (found == watches_.end())
      continue;
    const auto callback = found->second.callback; // A copy, because the callback may close the
                                                  // watch.
    if (std::holds_alternative<error>(event))
      watches_.erase(found);
    callback(std::move(event));
  }
}

void clients_actor::schedule(client_id which, client_state& x) {
  const auto due_ms = x.caller.next_due_ms().value_or(0);
  if (due_ms == x.due_ms)
    return;
  if (x.due_ms != 0)
    due_.erase({x.due_ms, which});
  if (due_ms != 0)
    due_.emplace(due_ms, which);
  x.due_ms = due_ms;
}

void clients_actor::set_alarm() {
  const auto due_ms = std::min({watch_client_.next_due_ms().value_or(never),
                                renewals_.next_due_ms().value_or(never),
                                due_.empty() ? never : due_.begin()->first});
  if (due_ms == never || (alarm_ms_ && *alarm_ms_ <= due_ms))
    return;
  const auto now = now_ms();
  alarm_ms_ = due_ms;
  delayed_send(this, std::chrono::milliseconds{due_ms > now ? due_ms - now : 0}, alarm{due_ms});
}

void clients_actor::on_exit() {
  while (!clients_.empty())
    close(clients_.begin()->first);
  peers_.clear();
  send(process_.hub, client_down{});
  process_ = process{};
}

} // namespace quorate::actors
