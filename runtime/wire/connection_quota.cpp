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
  out.client_slots = clients;
  out.operator_slots = part(1, limits::operator_connection_slots);
  out.handshake_slots = part(3, limits::handshake_slots);
  out.reserved_client_slots = std::min(clients, part(2, limits::client_connection_slots));
  const auto others = out.operator_slots + out.handshake_slots + out.reserved_client_slots;
  out.node_slots = std::clamp<std::size_t>(reserved_slots - std::min(reserved_slots, others), 1,
                                           limits::node_connection_slots);
  return out;
}

error connection_quota::admit(connection_id id, peer_role role) {
  auto into = pool::clients;
  if (role == peer_role::node && has_free_slot(pool::nodes))
    into = pool::nodes; // Use the nodes' pool first, to leave the client slots free.
  if (!acquire_slot(into)) {
    into = pool::operators;
    if (role != peer_role::operator_ || !acquire_slot(into))
      return quota_error(role);
  }
  pool_by_connection_.emplace(id, into);
  return {};
}

error connection_quota::admit_as_store_client(connection_id id) {
  const auto found = pool_by_connection_.find(id);
  if (found == pool_by_connection_.end() || found->second != pool::operators)
    return {};
  if (!acquire_slot(pool::clients))
    return quota_error(peer_role::client);
  release_slot(pool::operators);
  found->second = pool::clients;
  return {};
}

void connection_quota::release(connection_id id) {
  const auto found = pool_by_connection_.find(id);
  if (found == pool_by_connection_.end())
    return;
  release_slot(found->second);
  pool_by_connection_.erase(found);
}

connection_id connection_quota::newest_client() const noexcept {
  const auto found = std::find_if(pool_by_connection_.rbegin(), pool_by_connection_.rend(),
                                  [](const auto& x) { return x.second == pool::clients; });
  return found != pool_by_connection_.rend() ? found->first : connection_id{};
}

bool connection_quota::has_free_slot(pool target) const noexcept {
  switch (target) {
  case pool::nodes:
    return node_slots_used_ < slot_limits_.node_slots;
  case pool::operators:
    return operator_slots_used_ < slot_limits_.operator_slots;
  case pool::clients:
    break;
  }
  return client_slots_used_ < slot_limits_.client_slots;
}

bool connection_quota::acquire_slot(pool target) {
  if (!has_free_slot(target))
    return false;
  if (target == pool::clients)
    return try_set_client_count(client_slots_used_ + 1);
  ++(target == pool::nodes ? node_slots_used_ : operator_slots_used_);
  return true;
}

void connection_quota::release_slot(pool target) {
  if (target == pool::clients)
    static_cast<void>(try_set_client_count(client_slots_used_ - 1)); // Shrinking always succeeds.
  else
    --(target == pool::nodes ? node_slots_used_ : operator_slots_used_);
}

bool connection_quota::try_set_client_count(std::size_t count) {
  if (set_shared_slots_
      && !set_shared_slots_(count - std::min(count, slot_limits_.reserved_client_slots)))
    return false;
  client_slots_used_ = count;
  return true;
}

error connection_quota::quota_error(peer_role role) const {
  const std::string peers = role == peer_role::node        ? "nodes"
                            : role == peer_role::operator_ ? "operators"
                                                           : "clients";
  const auto reason = client_slots_used_ >= slot_limits_.client_slots
                        ? "all its " + std::to_string(slot_limits_.client_slots)
                            + " connections for clients are in use (connections_max)."
                        : std::string{
                          "its process has reached the limit of open files (ulimit -n)."};
  return make_error(errc::overloaded, "It accepts no more " + peers + ": " + reason);
}

} // namespace quorate::wire
