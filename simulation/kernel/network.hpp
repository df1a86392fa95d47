// The simulated hosts, their ports, and the links between them.
#pragma once

#include "simulation/kernel/scheduler.hpp"

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace quorate::simulated {

class stream;

/// An IPv4 address and a port, in host byte order.
struct socket_name {
  std::uint32_t address = 0;
  std::uint16_t port = 0;

  /// Returns whether the address is a loopback or wildcard address.
  bool is_local() const noexcept {
    return address == 0 || address >> 24 == 127;
  }
};

std::string dotted(std::uint32_t address);

class network {
public:
  using host_set = std::set<const host*>;

  explicit network(std::uint64_t seed);

  host& test_host() noexcept {
    return hosts_.front();
  }
  host& add_host(const std::string& name);
  /// These two return null for a host outside the simulation.
  host* find_host(const std::string& name);
  host* find_host(std::uint32_t address);

  /// Blocks packets between the two sides. An empty `other_side` means all other hosts but `test`.
  void separate(host_set side, host_set other_side, nanos duration);
  bool can_reach(const host& from, const host& to) const;

  /// Returns the port, which is a free port if `port` is zero; or zero if the port is in use.
  std::uint16_t bind(const host& owner, std::uint16_t port, stream& socket);
  void unbind(const host& owner, std::uint16_t port, const stream& socket);
  stream* bound_socket(const host& owner, std::uint16_t port) const;
  bool was_ever_bound(const host& owner, std::uint16_t port) const;

  random_stream random;

private:
  std::deque<host> hosts_;
  std::list<std::pair<host_set, host_set>> partitions_;
  std::map<std::pair<std::uint32_t, std::uint16_t>, stream*> ports_; ///< Null: no longer bound.
  std::uint32_t ephemeral_ports_used_ = 0;
};

/// One direction of a TCP connection. Delivers packets in order after a random latency, and
/// retransmits while the hosts are separated.
class route : public std::enable_shared_from_this<route> {
public:
  route(const host& from, const host& to) : from_(from), to_(to) {
    // nop
  }

  void send(std::function<void()> on_arrival);
  void drop_packets() {
    packets_.clear();
  }

private:
  struct packet {
    nanos arrival{};
    std::function<void()> on_arrival;
  };

  void deliver_at(nanos time);
  void deliver();

  const host& from_;
  const host& to_;
  std::deque<packet> packets_;
  bool has_timer_ = false;
};

} // namespace quorate::simulated
