#include "runtime/wire/connection_budget.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::wire {

namespace {

constexpr std::size_t cluster_port_slots = limits::node_connection_slots
                                           + limits::operator_connection_slots
                                           + limits::handshake_slots
                                           + limits::client_connection_slots;

/// A port reserves the total number of slots divided by `total_slots_divisor`, but at most
/// `reserved_slots_max`.
struct slot_reservation {
  std::size_t reserved_slots_max = 0;
  std::size_t total_slots_divisor = 0;
};

slot_reservation reservation_for(port_use use) noexcept {
  return use == port_use::cluster ? slot_reservation{cluster_port_slots, 6}
                                  : slot_reservation{limits::short_request_slots, 16};
}

} // namespace

std::size_t inbound_descriptor_budget(std::size_t limit, std::size_t open_otherwise) noexcept {
  const auto kept = std::min(limits::reserved_descriptors, limit / 2);
  // Leave headroom, because the number of descriptors open for other purposes is sampled only once
  // a second.
  const auto used = open_otherwise + std::min(limits::reserved_descriptors, limit / 4) / 2;
  return limit - std::min(limit, std::max(kept, used));
}

std::size_t required_file_limit(std::size_t clients) noexcept {
  return clients + cluster_port_slots + 2 * limits::short_request_slots
         + limits::reserved_descriptors;
}

connection_budget::port_id connection_budget::add_port(port_use use) {
  const auto wanted = reservation_for(use);
  // Even with many ports, half of all slots stay shared.
  const auto left = total_slots_ / 2 - std::min(total_slots_ / 2, reserved_slots_);
  port_slot_usage x;
  x.reserved_slots = std::max<std::size_t>(
    std::min({wanted.reserved_slots_max, total_slots_ / wanted.total_slots_divisor, left}), 1);
  reserved_slots_ += x.reserved_slots;
  ports_.emplace(++last_id_, x);
  return last_id_;
}

void connection_budget::remove_port(port_id port) {
  const auto found = ports_.find(port);
  reserved_slots_ -= found->second.reserved_slots;
  shared_slots_in_use_ -= found->second.shared_slots;
  ports_.erase(found);
}

std::size_t connection_budget::reserved_slots_of(port_id port) const {
  return ports_.at(port).reserved_slots;
}

bool connection_budget::try_set_shared_slots(port_id port, std::size_t count) {
  auto& usage = ports_.at(port);
  const auto taken = shared_slots_in_use_ - usage.shared_slots + count;
  if (count > usage.shared_slots && taken > shared_slot_capacity())
    return false;
  shared_slots_in_use_ = taken;
  usage.shared_slots = count;
  return true;
}

surplus_connections connection_budget::connections_to_close(port_id port) const {
  // Keep 1/16 of the shared slots free for new connections.
  constexpr std::size_t headroom_divisor = 16;
  const auto shared = shared_slot_capacity();
  const auto of_port = ports_.at(port).shared_slots;
  surplus_connections out;
  if (shared_slots_in_use_ + shared / headroom_divisor > shared)
    out.idle = std::min(of_port, shared_slots_in_use_ + shared / headroom_divisor - shared);
  if (shared_slots_in_use_ > shared
      && std::all_of(ports_.begin(), ports_.end(),
                     [&](const auto& x) { return x.second.shared_slots <= of_port; }))
    out.any = std::min(of_port, shared_slots_in_use_ - shared);
  return out;
}

} // namespace quorate::wire
