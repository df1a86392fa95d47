// Watchers of all keys, on a thread of their own.
#pragma once

#include "bench/etcd_load/clients.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace quorate::bench {

struct watchers_report {
  std::uint64_t events = 0; ///< That came in the measured time.
  histogram delays;         ///< From the begin of a write to its event, of some of them.
  std::uint64_t lost = 0;   ///< Watches that ended early.
};

class watchers {
public:
  /// Returns when all of them listen.
  watchers(connections& on, std::size_t count);
  watchers(const watchers&) = delete;
  watchers& operator=(const watchers&) = delete;
  ~watchers();

  /// Only what comes then counts.
  void measure(measurement_window window);
  /// Ends them.
  watchers_report stop();

private:
  class state;
  std::unique_ptr<state> state_;
};

} // namespace quorate::bench
