#include "quorate/internal/port_places.hpp"

#include "actors/process/open_files.hpp"
#include "runtime/wire/connection_budget.hpp"

#include <algorithm>
#include <chrono>
#include <mutex>

namespace quorate {

namespace {

/// The connection budget that all ports of the process share.
class process_connection_budget {
public:
  using port_id = wire::connection_budget::port_id;

  port_id register_port(port_use use) {
    const std::lock_guard guard{mutex_};
    recompute_budget();
    return budget_.add_port(use);
  }
  void unregister_port(port_id port) {
    const std::lock_guard guard{mutex_};
    budget_.remove_port(port);
  }
  std::size_t reserved_slots(port_id port) {
    const std::lock_guard guard{mutex_};
    return budget_.reserved_slots_of(port);
  }
  bool take_shared_slots(port_id port, std::size_t count) {
    const std::lock_guard guard{mutex_};
    return budget_.try_set_shared_slots(port, count);
  }
  surplus_connections connections_over_budget(port_id port) {
    const std::lock_guard guard{mutex_};
    if (clock::now() - last_refresh_ >= refresh_interval)
      recompute_budget();
    return budget_.connections_to_close(port);
  }

private:
  using clock = std::chrono::steady_clock;

  /// Limits how often open files are counted, because every port polls once a second.
  static constexpr std::chrono::milliseconds refresh_interval{900};

  void recompute_budget() {
    last_refresh_ = clock::now();
    const auto limit = api::open_file_limit();
    const auto open = api::count_open_files(limit);
    const auto otherwise = open - std::min(open, budget_.shared_slots_in_use());
    budget_.resize(wire::inbound_descriptor_budget(limit, otherwise));
  }

  std::mutex mutex_;
  wire::connection_budget budget_{0};
  clock::time_point last_refresh_;
};

/// Never destroyed, because a server may outlive all static objects.
process_connection_budget& global_connection_budget() {
  static auto& out = *new process_connection_budget;
  return out;
}

} // namespace

port_places::port_places(port_use use)
  : port_id_(global_connection_budget().register_port(use)),
    reserved_slots_(global_connection_budget().reserved_slots(port_id_)) {
  // nop
}

port_places::~port_places() {
  global_connection_budget().unregister_port(port_id_);
}

std::size_t port_places::own() const noexcept {
  return reserved_slots_;
}

bool port_places::take_shared(std::size_t count) {
  return global_connection_budget().take_shared_slots(port_id_, count);
}

surplus_connections port_places::surplus() {
  return global_connection_budget().connections_over_budget(port_id_);
}

} // namespace quorate
