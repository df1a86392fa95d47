// The random parameters of a run with durable entities.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/durable/engine.hpp"

#include <cstdint>
#include <string>

namespace quorate::sim {

struct durable_workload {
  durable::engine_options engine;
  std::uint64_t entities = 1;
  std::uint64_t pause_ms_max = 0; ///< Between bursts of requests.
  std::uint64_t handler_ms_max = 0;
  std::uint64_t fail_percent = 0;    ///< Deliveries whose handler fails.
  std::uint64_t late_percent = 0;    ///< Store requests that time out, and may arrive later.
  std::uint64_t refused_percent = 0; ///< Store requests that are refused.
  bool has_stale_reads = false;

  // Set by `add_durable_faults`. Zero turns a feature off.
  std::uint64_t slow_handler_percent = 0;
  std::uint64_t old_release_percent = 0; ///< Processes that start with the old release.
  std::uint64_t new_type_percent = 0;    ///< Outputs of the new release that the old can't read.
  std::uint64_t poison_max = 0;          ///< Deliveries that crash their process.
  std::uint64_t buggy_percent = 0;       ///< Deliveries that fail for dozens of attempts.
  std::uint64_t edit_pause_ms_max = 0;   ///< Between the actions of each process's operator.
  std::uint64_t clock_step_pause_ms_max = 0;
  /// Whether the hosts correct their stepped clocks. If not, the steps stand for steps of the
  /// cluster's time, and for hosts of the preceding release.
  bool reads_cluster_time = false;
  std::uint64_t padding_bytes_max = 0; ///< Enlarges reminders and messages, to fill the store.
  std::uint64_t reminder_delay_ms_max = 6'000;
  std::uint64_t question_percent = 0; ///< Messages that expect a reply.
  std::uint64_t expiry_percent = 0;   ///< Reminders that erase their entity, whose key is then
                                      ///< reused.
  std::uint64_t deployment_pause_ms_max = 0;  ///< Between restarts of hosts, with a change of
                                              ///< leader.
  std::uint64_t database_failure_percent = 0; ///< With a database.
  bool has_two_servers = false; ///< The database is distributed, and its servers fail separately.
  std::uint64_t failover_pause_ms_max = 0; ///< Between the failovers and restores in SQL.
  std::uint64_t standby_lag_ms_max = 0;
  std::uint64_t apply_delay_ms_max = 0;
  std::uint64_t late_release_ms_max = 0; ///< How long an engine keeps serving a shard that has
                                         ///< moved.
  std::uint64_t wait_percent = 0;        ///< Requests and questions that wait for changes.
  std::uint64_t row_percent = 0;         ///< Handler calls that change rows.
  std::uint64_t pools = 0;               ///< Further entities; see `is_pool`.
  std::uint64_t deferral_percent = 0;    ///< Asking requests that defer their replies.
  bool has_index = false;

  std::string draw_entity(base::random& rng) const {
    if (pools != 0 && rng.chance(50))
      return 'p' + std::to_string(rng.below(pools));
    return std::to_string(rng.below(entities));
  }
};

durable_workload random_durable_workload(base::random rng, const std::string& set,
                                         std::uint32_t shard_count);

/// Adds a random subset of: two releases, lasting bugs, crashing handlers, operators, clock steps,
/// questions, expiries, deployments, waiting, rows, pools, deferred timeouts, deferred replies and
/// an index.
void add_durable_faults(base::random rng, bool has_memory_limit, durable_workload& workload);

/// Puts the set into SQL, with failures, failovers and restores of its database.
void use_sql_storage(base::random rng, durable_workload& workload);

} // namespace quorate::sim
