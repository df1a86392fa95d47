#include "runtime/wire/connection_quota.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <string>

namespace quorate::wire {

connection_limits connection_limits_for(std::size_t clients, std::size_t reserved_slots) noexcept {
  const auto part = [reserved_slots](std::size_t of_ten, std::size_t most) {
    return std::clamp<std::size_t>(reserved_slots * of_ten / 10, 1, most);
  };
  connection_limits out;
  out.clients = clients;
  out.operators = part(1, limits::operator_connection_slots);
  out.handshakes = part(3, limits::handshake_slots);
  out.clients_reserved = std::min(clients, part(2, limits::client_connection_slots));
  const auto others = out.operators + out.handshakes + out.clients_reserved;
  out.nodes = std::clamp<std::size_t>(reserved_slots - std::min(reserved_slots, others), 1,
                                      limits::node_connection_slots);
  return out;
}

error connection_quota::admit(connection_id id, peer_role role) {
  auto into = pool::shared;
  if (role == peer_role::node && has_free_slot(pool::nodes))
    into = pool::nodes; // Use the nodes' pool first, to leave the client slots free.
  if (!take_from(into)) {
    into = pool::operators;
    if (role != peer_role::operator_ || !take_from(into))
      return quota_error(role);
  }
  pools_.emplace(id, into);
  return {};
}

error connection_quota::admit_to_store(connection_id id) {
  const auto found = pools_.find(id);
  if (found == pools_.end() || found->second != pool::operators)
    return {};
  if (!take_from(pool::shared))
    return quota_error(peer_role::client);
  return_to(pool::operators);
  found->second = pool::shared;
  return {};
}

void connection_quota::release(connection_id id) {
  const auto found = pools_.find(id);
  if (found == pools_.end())
    return;
  return_to(found->second);
  pools_.erase(found);
}

connection_id connection_quota::newest_client() const noexcept {
  const auto found = std::find_if(pools_.rbegin(), pools_.rend(),
                                  [](const auto& x) { return x.second == pool::shared; });
  return found != pools_.rend() ? found->first : connection_id{};
}

bool connection_quota::has_free_slot(pool target) const noexcept {
  switch (target) {
  case pool::nodes:
    return nodes_ < sizes_.nodes;
  case pool::operators:
    return operators_ < sizes_.operators;
  case pool::shared:
    break;
  }
  return shared_ < sizes_.clients;
}

bool connection_quota::take_from(pool target) {
  if (!has_free_slot(target))
    return false;
  if (target == pool::shared)
    return set_clients(shared_ + 1);
  ++(target == pool::nodes ? nodes_ : operators_);
  return true;
}

void connection_quota::return_to(pool target) {
  if (target == pool::shared)
    static_cast<void>(set_clients(shared_ - 1)); // Shrinking always succeeds.
  else
    --(target == pool::nodes ? nodes_ : operators_);
}

bool connection_quota::set_clients(std::size_t count) {
  if (take_shared_ && !take_shared_(count - std::min(count, sizes_.clients_reserved)))
    return false;
  shared_ = count;
  return true;
}

error connection_quota::quota_error(peer_role role) const {
  const std::string peers = role == peer_role::node        ? "nodes"
                            : role == peer_role::operator_ ? "operators"
                                                           : "clients";
  const auto reason = shared_ >= sizes_.clients
                        ? "all its " + std::to_string(sizes_.clients)
                            + " connections for clients are in use (connections_max)."
                        : std::string{
                          "its process has reached the limit of open files (ulimit -n)."};
  return make_error(errc::overloaded, "It accepts no more " + peers + ": " + reason);
}

} // namespace quorate::wire
