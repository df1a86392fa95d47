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

/// A port reserves 1/`divisor` of all slots, but at most `limit`.
struct slot_reservation {
  std::size_t limit = 0;
  std::size_t divisor = 0;
};

slot_reservation reservation_for(port_use use) noexcept {
  return use == port_use::cluster ? slot_reservation{cluster_port_slots, 6}
                                  : slot_reservation{limits::short_request_slots, 16};
}

} // namespace

std::size_t files_for_connections(std::size_t limit, std::size_t open_otherwise) noexcept {
  const auto kept = std::min(limits::reserved_descriptors, limit / 2);
  // Leave headroom, because other usage is sampled only once a second.
  const auto used = open_otherwise + std::min(limits::reserved_descriptors, limit / 4) / 2;
  return limit - std::min(limit, std::max(kept, used));
}

std::size_t required_file_limit(std::size_t clients) noexcept {
  return clients + cluster_port_slots + 2 * limits::short_request_slots
         + limits::reserved_descriptors;
}

connection_budget::port_id connection_budget::open(port_use use) {
  const auto wanted = reservation_for(use);
  // Even with many ports, half of all slots stay shared.
  const auto left = slots_ / 2 - std::min(slots_ / 2, reserved_);
  port x;
  x.reserved = std::max<std::size_t>(std::min({wanted.limit, slots_ / wanted.divisor, left}), 1);
  reserved_ += x.reserved;
  ports_.emplace(++last_id_, x);
  return last_id_;
}

void connection_budget::close(port_id port) {
  const auto found = ports_.find(port);
  reserved_ -= found->second.reserved;
  taken_ -= found->second.shared;
  ports_.erase(found);
}

std::size_t connection_budget::reserved(port_id port) const {
  return ports_.at(port).reserved;
}

bool connection_budget::take_shared(port_id port, std::size_t count) {
  auto& usage = ports_.at(port);
  const auto taken = taken_ - usage.shared + count;
  if (count > usage.shared && taken > all_shared())
    return false;
  taken_ = taken;
  usage.shared = count;
  return true;
}

surplus_connections connection_budget::surplus(port_id port) const {
  // Keep 1/16 of the shared slots free for new connections.
  constexpr std::size_t headroom_divisor = 16;
  const auto shared = all_shared();
  const auto of_port = ports_.at(port).shared;
  surplus_connections out;
  if (taken_ + shared / headroom_divisor > shared)
    out.idle = std::min(of_port, taken_ + shared / headroom_divisor - shared);
  if (taken_ > shared && std::all_of(ports_.begin(), ports_.end(), [&](const auto& x) {
        return x.second.shared <= of_port;
      }))
    out.any = std::min(of_port, taken_ - shared);
  return out;
}

} // namespace quorate::wire
