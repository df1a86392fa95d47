// Watchers of all keys, which run on a dedicated thread.
#pragma once

#include "bench/etcd_load/clients.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace quorate::bench {

struct watchers_report {
  std::uint64_t events = 0;         ///< Events received within the measurement window.
  histogram event_delays;           ///< Sampled delays from the start of a write to its event.
  std::uint64_t failed_watches = 0; ///< Watches that ended early.
};

class watchers {
public:
  /// Blocks until all watches are established.
  watchers(connections& on, std::size_t count);
  watchers(const watchers&) = delete;
  watchers& operator=(const watchers&) = delete;
  ~watchers();

  /// Sets the window in which events are counted.
  void set_measurement_window(measurement_window window);
  /// Cancels the watches and returns their statistics.
  watchers_report stop();

private:
  class state;
  std::unique_ptr<state> state_;
};

} // namespace quorate::bench
