// The metrics whose names or units differ from those of their counters in `node_status`.
#pragma once

#include <array>
#include <string_view>

namespace quorate::service {

struct renamed_metric {
  std::string_view counter; ///< The counter's name, with the prefix of all metrics.
  std::string_view exported;
  double divisor = 1;      ///< Converts a value to the unit of the exported name.
  std::string_view help{}; ///< Empty: the text of the counter.
};

inline constexpr std::array<renamed_metric, 15> renamed_metrics{{
  {"quorate_calls_us", "quorate_call_duration_seconds", 1e6, "Latency of shard calls."},
  {"quorate_durable_overdue_ms", "quorate_durable_overdue_seconds", 1e3},
  {"quorate_kv_erasures_total", "quorate_kv_deletes_total"},
  {"quorate_kv_read_us", "quorate_kv_read_duration_seconds", 1e6,
   "Latency of the reads that this node served."},
  {"quorate_kv_write_us", "quorate_kv_write_duration_seconds", 1e6,
   "Latency of the writes that this node served as the leader."},
  {"quorate_procedure_longest_us", "quorate_procedure_longest_run_seconds", 1e6,
   "The longest run since the node started."},
  {"quorate_procedure_us_total", "quorate_procedure_run_seconds_total", 1e6,
   "Total run time of the procedure."},
  {"quorate_queue_index_build_ms", "quorate_queue_index_build_seconds", 1e3},
  {"quorate_queue_oldest_ready_ms", "quorate_queue_oldest_ready_seconds", 1e3},
  {"quorate_rights_enabled", "quorate_auth_enabled"},
  {"quorate_shards_begun_total", "quorate_shards_acquired_total"},
  {"quorate_shards_held", "quorate_shards_owned"},
  {"quorate_storage_hangs_ended_total", "quorate_storage_stalls_ended_total"},
  {"quorate_storage_hangs_total", "quorate_storage_stalls_total"},
  {"quorate_storage_sync_us", "quorate_storage_sync_duration_seconds", 1e6,
   "Latency of disk syncs."},
}};

} // namespace quorate::service
