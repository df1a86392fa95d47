// Load clients, each with at most one request in flight.
#pragma once

#include "bench/etcd_load/connections.hpp"
#include "bench/etcd_load/options.hpp"
#include "bench/kv_load/histogram.hpp"

#include <atomic>
#include <cstdint>
#include <string>

namespace quorate::bench {

struct clients_report {
  histogram latencies; ///< In nanoseconds, for requests completed after the warm-up.
  std::uint64_t completed_in_window = 0; ///< Requests completed within the measurement window.
  std::uint64_t errors = 0;
  std::string first_error;
};

/// Returns the steady clock's time, which all measurements use.
std::uint64_t now_ns() noexcept;

/// Start and end of the measurement, as `now_ns()` values. The `fill_keys` workload has no time
/// limit; it runs until all keys are written.
struct measurement_window {
  std::uint64_t start_ns = 0;
  std::uint64_t end_ns = 0;
};

/// Runs all clients to completion on the calling thread.
clients_report run_clients(const etcd_load_options& options, connections& pool,
                           measurement_window window);

} // namespace quorate::bench
