#include "runtime/wire/connection_budget.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::wire {

namespace {

constexpr std::size_t cluster_port_places = limits::node_slots + limits::operator_slots
                                            + limits::handshake_slots + limits::client_slots;

/// A port's own places: so many at most, and of few places such a part.
struct own_places {
  std::size_t most = 0;
  std::size_t part = 0;
};

own_places own_places_of(port_use use) noexcept {
  return use == port_use::cluster ? own_places{cluster_port_places, 6}
                                  : own_places{limits::short_request_slots, 16};
}

} // namespace

std::size_t files_for_connections(std::size_t limit, std::size_t open_otherwise) noexcept {
  const auto kept = std::min(limits::reserved_descriptors, limit / 2);
  // What is open otherwise may grow while it is looked at once a second.
  const auto used = open_otherwise + std::min(limits::reserved_descriptors, limit / 4) / 2;
  return limit - std::min(limit, std::max(kept, used));
}

std::size_t files_wanted(std::size_t clients) noexcept {
  return clients + cluster_port_places + 2 * limits::short_request_slots
         + limits::reserved_descriptors;
}

connection_budget::port_id connection_budget::open(port_use use) {
  const auto wanted = own_places_of(use);
  // With many ports, half of all places remain shared.
  const auto left = places_ / 2 - std::min(places_ / 2, own_);
  port x;
  x.own = std::max<std::size_t>(std::min({wanted.most, places_ / wanted.part, left}), 1);
  own_ += x.own;
  ports_.emplace(++last_, x);
  return last_;
}

void connection_budget::close(port_id port) {
  const auto found = ports_.find(port);
  own_ -= found->second.own;
  taken_ -= found->second.shared;
  ports_.erase(found);
}

std::size_t connection_budget::own(port_id port) const {
  return ports_.at(port).own;
}

bool connection_budget::take_shared(port_id port, std::size_t count) {
  auto& x = ports_.at(port);
  const auto taken = taken_ - x.shared + count;
  if (count > x.shared && taken > all_shared())
    return false;
  taken_ = taken;
  x.shared = count;
  return true;
}

surplus_connections connection_budget::surplus(port_id port) const {
  constexpr std::size_t kept_free = 16; // A part of the shared places, for whoever comes next.
  const auto shared = all_shared();
  const auto of_port = ports_.at(port).shared;
  surplus_connections out;
  if (taken_ + shared / kept_free > shared)
    out.idle = std::min(of_port, taken_ + shared / kept_free - shared);
  if (taken_ > shared && std::all_of(ports_.begin(), ports_.end(), [&](const auto& x) {
        return x.second.shared <= of_port;
      }))
    out.any = std::min(of_port, taken_ - shared);
  return out;
}

} // namespace quorate::wire
