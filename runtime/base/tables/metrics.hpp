// All metrics that a node reports (`node_status::counters`), each with its name, type, labels and
// help text.
//
// To add a metric, add its enumerator here and its row in metrics.cpp, and call `append_counter`
// with its value. The metric then appears in `/metrics`, and a test requires an entry in
// docs/metrics.md.
//
// Thread safety: constant data.
#pragma once

#include "quorate/counter_info.hpp"
#include "quorate/status.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::base {

/// Must be in the same order as the rows in metrics.cpp.
enum class metric : std::uint8_t {
  auth_denied_total,
  bytes_total,
  calls_expired_total,
  calls_hanging,
  calls_queued,
  calls_rejected_total,
  calls_total,
  calls_us_bucket,
  calls_us_total,
  certificate_in_use,
  clock_error_seconds,
  connections_refused_total,
  durable_changes_total,
  durable_clock_error_seconds,
  durable_commits_total,
  durable_database_errors_total,
  durable_database_loads_total,
  durable_dead_letters_total,
  durable_displaced_total,
  durable_handler_calls_total,
  durable_handler_ms_total,
  durable_journal_bytes,
  durable_memory_budget_bytes,
  durable_memory_bytes,
  durable_overdue_ms,
  durable_problems_total,
  durable_queue_delay_ms_total,
  durable_refused_partitions,
  durable_refused_rows_total,
  durable_refused_total,
  durable_rows_loaded_total,
  durable_scheduled,
  durable_staged_bytes,
  durable_waiting_requests,
  durable_waits_total,
  elections_total,
  entities_activated_total,
  entities_active,
  entities_killed_total,
  entities_passivated_total,
  entity_messages_lost_total,
  feature_level,
  floor_refusals_total,
  heartbeats_sent_total,
  idempotency_retention_seconds,
  jobs_done_total,
  jobs_failed_total,
  jobs_running,
  jobs_worker_errors_total,
  kv_bytes,
  kv_erasures_total,
  kv_history_bytes,
  kv_history_disk_bytes,
  kv_history_events,
  kv_history_limit_bytes,
  kv_leases,
  kv_puts_total,
  kv_read_us_bucket,
  kv_read_us_total,
  kv_readable_revision,
  kv_watches,
  kv_write_us_bucket,
  kv_write_us_total,
  leaderships_total,
  load_remaining_bytes,
  load_remaining_entries,
  local_state_diverged,
  logs_retired_total,
  member_reachable,
  memory_bytes,
  memory_limit_bytes,
  memory_reclaimable_bytes,
  messages_dropped_total,
  messages_misdirected_total,
  messages_sent_total,
  procedure_failures_total,
  procedure_faults_total,
  procedure_longest_us,
  procedure_runs_total,
  procedure_us_total,
  procedure_waits_total,
  proposals_refused_total,
  proposals_total,
  queue_delayed_jobs,
  queue_failed_jobs,
  queue_index_build_ms,
  queue_index_bytes,
  queue_oldest_ready_ms,
  queue_paused,
  queue_ready_jobs,
  queue_results_dropped_total,
  queue_running_jobs,
  queue_schedule_problem,
  queue_workers,
  quorum_lost,
  reads_total,
  refusals_total,
  registrations_sent_total,
  replica_lagging,
  rights_enabled,
  shards_begun_total,
  shards_hanging,
  shards_held,
  slow_requests_total,
  snapshots_installed_total,
  state_diverged,
  state_hash_comparisons_total,
  storage_damage_total,
  storage_hangs_ended_total,
  storage_hangs_total,
  storage_in_memory,
  storage_slow,
  storage_sync_us_bucket,
  storage_sync_us_total,
  storage_syncs_total,
  transitions_total,
  views_sent_total,
};

std::string_view name_of(metric id) noexcept;

void append_counter(std::vector<counter>& to, metric id, std::uint64_t value,
                    std::string label = {});

} // namespace quorate::base
