#include "simulation/kernel/network.hpp"

#include "simulation/kernel/kernel.hpp"

namespace quorate::simulated {

namespace {

/// 198.18.0.1. The range is reserved for tests, so it doesn't hide a real server's address.
constexpr std::uint32_t first_host_address = 0xc6120001;
constexpr std::uint32_t first_ephemeral_port = 32'768;
constexpr std::uint32_t ephemeral_ports = 28'000;

} // namespace

std::string dotted(std::uint32_t address) {
  auto text = std::to_string(address >> 24);
  for (const int shift : {16, 8, 0})
    text += '.' + std::to_string((address >> shift) & 0xff);
  return text;
}

network::network(std::uint64_t seed) : random(seed, random_use::network) {
  add_host("test");
}

host& network::add_host(const std::string& name) {
  hosts_.push_back({name, first_host_address + static_cast<std::uint32_t>(hosts_.size())});
  return hosts_.back();
}

host* network::find_host(const std::string& name) {
  const auto found = std::find_if(hosts_.begin(), hosts_.end(),
                                  [&name](const host& x) { return x.name == name; });
  return found == hosts_.end() ? nullptr : &*found;
}

host* network::find_host(std::uint32_t address) {
  const auto index = address - first_host_address;
  return index < hosts_.size() ? &hosts_[index] : nullptr;
}

void network::separate(host_set side, host_set other_side, nanos duration) {
  const auto added = partitions_.emplace(partitions_.end(), std::move(side), std::move(other_side));
  os().threads.call_after(duration, [this, added] { partitions_.erase(added); });
}

bool network::can_reach(const host& from, const host& to) const {
  for (const auto& [side, other_side] : partitions_) {
    if (side.count(&from) == side.count(&to))
      continue;
    const auto* outside = side.count(&from) != 0 ? &to : &from;
    if (other_side.empty() ? outside != &hosts_.front() : other_side.count(outside) != 0)
      return false;
  }
  return from.has_power && to.has_power;
}

std::uint16_t network::bind(const host& owner, std::uint16_t port, stream& socket) {
  for (std::uint32_t tried = 0; port == 0 && tried < ephemeral_ports; ++tried) {
    const auto candidate = first_ephemeral_port + ephemeral_ports_used_++ % ephemeral_ports;
    if (bound_socket(owner, candidate) == nullptr)
      port = candidate;
  }
  if (port == 0 || bound_socket(owner, port) != nullptr)
    return 0;
  ports_[{owner.address, port}] = &socket;
  return port;
}

void network::unbind(const host& owner, std::uint16_t port, const stream& socket) {
  if (bound_socket(owner, port) == &socket)
    ports_[{owner.address, port}] = nullptr;
}

stream* network::bound_socket(const host& owner, std::uint16_t port) const {
  const auto found = ports_.find({owner.address, port});
  return found == ports_.end() ? nullptr : found->second;
}

bool network::was_ever_bound(const host& owner, std::uint16_t port) const {
  return ports_.count({owner.address, port}) != 0;
}

void route::send(std::function<void()> on_arrival) {
  auto& random = os().net.random;
  const auto arrival = os().threads.now() + random.between(50us, random.one_in(200) ? 20ms : 500us);
  packets_.push_back({arrival, std::move(on_arrival)});
  if (!std::exchange(has_timer_, true))
    deliver_at(arrival);
}

void route::deliver_at(nanos time) {
  os().threads.call_at(time, [self = shared_from_this()] { self->deliver(); });
}

void route::deliver() {
  const auto now = os().threads.now();
  while (!packets_.empty()) {
    if (!os().net.can_reach(from_, to_))
      return deliver_at(now + os().net.random.between(200ms, 1s));
    if (packets_.front().arrival > now)
      return deliver_at(packets_.front().arrival);
    const auto on_arrival = std::move(packets_.front().on_arrival);
    packets_.pop_front();
    on_arrival();
  }
  has_timer_ = false;
}

} // namespace quorate::simulated
