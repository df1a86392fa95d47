#include "actors/network/hub_actor.hpp"

#include "actors/framework/in_loop.hpp"
#include "actors/framework/mail.hpp"
#include "actors/network/outbound_connection_actor.hpp"

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::network {

hub_actor::hub_actor(caf::actor_config& config, std::shared_ptr<const network_settings> network,
                     actors::process shared)
  : actors::event_actor(config),
    network_(std::move(network)),
    process_(std::move(shared)),
    rng_(network_ != nullptr ? network_->jitter_seed : 0) {
  // nop
}

const char* hub_actor::name() const {
  return "hub";
}

caf::behavior hub_actor::make_behavior() {
  return {
    // -- nodes
    [this](const actors::node_up& x) { add_node(x.address); },
    [this](const actors::node_down& x) { remove_node(x.address); },
    // -- links
    [this](const actors::link_down& x) { on_connection_closed(x); },
    [this](const actors::link_unneeded& x) { release_connection(x.address); },
    [this](const actors::find_peer& x) { return find_peer(x.address); },
    // -- forwarded messages
    [this](node_mail& x) { route(x); },
    [this](actors::client_requests& x) { route(x); },
    [this](actors::watch_requests& x) { route(x); },
    // -- clients
    [this](actors::client_up) {
      local_actors_[current_sender()->id()] = sender();
      clients_.insert(current_sender()->id());
      send(sender(), addresses_for_clients());
    },
    [this](actors::client_down) {
      clients_.erase(current_sender()->id());
      unregister_sender();
    },
    // -- self-messages
    [this](actors::flush) { notify_clients(); },
  };
}

// -- nodes ----------------------------------------------------------------------------------------

void hub_actor::add_node(const std::string& address) {
  nodes_[address] = sender();
  local_actors_[current_sender()->id()] = sender();
  if (!std::exchange(client_update_scheduled_, true))
    send(this, actors::flush{});
}

void hub_actor::remove_node(const std::string& address) {
  unregister_sender();
  const auto found = nodes_.find(address);
  if (found == nodes_.end() || found->second != sender())
    return;
  nodes_.erase(found);
  notify_peer_closed(address, true);
  if (!std::exchange(client_update_scheduled_, true))
    send(this, actors::flush{});
}

void hub_actor::on_connection_closed(const actors::link_down& x) {
  const auto found = outbound_connections_.find(x.address);
  if (found != outbound_connections_.end() && found->second.handle == sender())
    notify_peer_closed(x.address, x.died);
}

/// Stops an unused connection actor, unless its handle was just looked up and is about to be used.
void hub_actor::release_connection(const std::string& address) {
  const auto found = outbound_connections_.find(address);
  if (found == outbound_connections_.end() || found->second.handle != sender()
      || (found->second.last_lookup_ms != 0
          && now_ms() < found->second.last_lookup_ms + lookup_grace_ms))
    return;
  outbound_connections_.erase(found);
  network_->links->mark_inactive(address);
  notify_peer_closed(address, false);
  send(sender(), actors::dismissed{});
}

/// Unregisters the sender, which has terminated. Its entries in `handle_holders_by_address_` are
/// removed later, in a batch.
void hub_actor::unregister_sender() {
  constexpr std::size_t cleanup_slack = 64;
  local_actors_.erase(current_sender()->id());
  if (++stale_actor_count_ < local_actors_.size() + cleanup_slack)
    return;
  stale_actor_count_ = 0;
  for (auto next = handle_holders_by_address_.begin(); next != handle_holders_by_address_.end();) {
    auto& notified = next->second;
    for (auto id = notified.begin(); id != notified.end();)
      id = local_actors_.count(*id) != 0 ? std::next(id) : notified.erase(id);
    next = notified.empty() ? handle_holders_by_address_.erase(next) : std::next(next);
  }
}

void hub_actor::notify_peer_closed(const std::string& address, bool died) {
  const auto notified = handle_holders_by_address_.find(address);
  if (notified == handle_holders_by_address_.end())
    return;
  for (auto id : notified->second)
    if (const auto party = local_actors_.find(id); party != local_actors_.end())
      send(party->second, actors::peer_closed{address, died});
  handle_holders_by_address_.erase(notified);
}

caf::actor hub_actor::find_or_spawn_peer(const std::string& address) {
  if (const auto node = nodes_.find(address); node != nodes_.end())
    return node->second;
  if (network_ == nullptr || address == network_->own_hello->get().address)
    return {}; // The local node hasn't started yet, or has stopped.
  if (const auto known = outbound_connections_.find(address); known != outbound_connections_.end())
    return known->second.handle;
  if (outbound_connections_.size() >= outbound_connections_max)
    return {};
  auto shared = process_;
  shared.hub = this;
  auto spawned = actors::spawn_in_loop<outbound_connection_actor>(system(), std::move(shared),
                                                                  network_, address, rng_.next());
  process_.alive.add(spawned);
  return outbound_connections_.emplace(address, outbound_entry{std::move(spawned), 0})
    .first->second.handle;
}

/// Like `find_or_spawn_peer`, but also retains the connection until the requester has had time to
/// use it.
caf::actor hub_actor::find_peer(const std::string& address) {
  auto to = find_or_spawn_peer(address);
  if (const auto known = outbound_connections_.find(address); known != outbound_connections_.end())
    known->second.last_lookup_ms = now_ms();
  return to;
}

// -- forwarded messages ---------------------------------------------------------------------------

void hub_actor::route(node_mail& message) {
  const auto to = find_or_spawn_peer(message.to);
  if (!to)
    return;
  send_peer_found(message.to, to);
  send(to, std::move(message));
}

/// Forwards the requests on behalf of the original sender, which then receives the replies
/// directly.
void hub_actor::route(actors::client_requests& requests) {
  if (const auto to = find_or_spawn_peer(requests.to)) {
    send_peer_found(requests.to, to);
    return actors::send_as(sender(), to, std::move(requests));
  }
  actors::client_replies refusals;
  for (const auto& x : requests.all)
    refusals.all.push_back({x.client, x.attempt, make_error(errc::no_leader)});
  send(sender(), std::move(refusals));
}

void hub_actor::route(actors::watch_requests& requests) {
  if (const auto to = find_or_spawn_peer(requests.to)) {
    send_peer_found(requests.to, to);
    return actors::send_as(sender(), to, std::move(requests));
  }
  send(sender(), make_watch_refusals(requests.to, requests.calls, make_error(errc::no_leader)));
}

void hub_actor::send_peer_found(const std::string& address, const caf::actor& node) {
  handle_holders_by_address_[address].insert(current_sender()->id());
  send(sender(), actors::peer_found{address, node});
}

// -- clients --------------------------------------------------------------------------------------

void hub_actor::notify_clients() {
  client_update_scheduled_ = false;
  for (auto id : clients_)
    send(local_actors_.at(id), addresses_for_clients());
}

actors::nodes_changed hub_actor::addresses_for_clients() const {
  actors::nodes_changed out;
  for (const auto& [address, node] : nodes_) {
    if (out.addresses.size() == addresses_per_client_max)
      break;
    out.addresses.push_back(address);
  }
  if (network_ != nullptr)
    for (const auto& address : network_->cluster_addresses)
      if (out.addresses.size() < addresses_per_client_max && nodes_.count(address) == 0)
        out.addresses.push_back(address);
  if (network_ != nullptr && nodes_.size() == 1)
    out.own = nodes_.begin()->first;
  return out;
}

caf::actor hub_actor::sender() {
  return caf::actor_cast<caf::actor>(current_sender());
}

std::uint64_t hub_actor::now_ms() const {
  return actors::ms_since(process_.start, clock());
}

void hub_actor::on_exit() {
  nodes_.clear();
  for (const auto& [address, link] : std::exchange(outbound_connections_, {}))
    caf::anon_send_exit(link.handle, caf::exit_reason::user_shutdown);
  local_actors_.clear();
  handle_holders_by_address_.clear();
  process_ = actors::process{};
}

} // namespace quorate::network
