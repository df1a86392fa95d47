// Measures how long a single writer is interrupted when a server fails.
#pragma once

#include "bench/etcd_load/options.hpp"

#include <cstdint>

namespace quorate::bench {

struct gap_report {
  double longest_ms = 0; ///< Longest interval between two acknowledged writes.
  std::uint64_t written = 0;
};

gap_report measure_gap(const etcd_load_options& options);

} // namespace quorate::bench
