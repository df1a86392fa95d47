// Measures how long a single writer is interrupted when a server fails.
#pragma once

#include "bench/etcd_load/options.hpp"

#include <cstdint>

namespace quorate::bench {

struct write_gap_report {
  double longest_gap_ms = 0; ///< Longest interval between two acknowledged writes.
  std::uint64_t acknowledged_writes = 0;
};

write_gap_report measure_write_gap(const etcd_load_options& options);

} // namespace quorate::bench
