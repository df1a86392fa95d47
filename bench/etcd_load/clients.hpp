// Clients that ask one question after the other.
#pragma once

#include "bench/etcd_load/connections.hpp"
#include "bench/etcd_load/options.hpp"
#include "bench/kv_load/histogram.hpp"

#include <atomic>
#include <cstdint>
#include <string>

namespace quorate::bench {

struct clients_report {
  histogram latencies; ///< In nanoseconds, of what ended in the measured time or later.
  std::uint64_t completed_in_window = 0; ///< What ended in that time.
  std::uint64_t errors = 0;
  std::string first_error;
};

/// Nanoseconds of the clock by which all of it is measured.
std::uint64_t now_ns() noexcept;

/// When that time begins and ends; `fill` ends by itself.
struct measurement_window {
  std::uint64_t from = 0;
  std::uint64_t until = 0;
};

/// Runs them on this thread to their end.
clients_report run_clients(const etcd_load_options& options, connections& pool,
                           measurement_window window);

} // namespace quorate::bench
