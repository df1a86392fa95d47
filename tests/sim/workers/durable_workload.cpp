#include "tests/sim/workers/durable_workload.hpp"

namespace quorate::sim {

namespace {

void add_waiting_and_rows(base::random rng, bool has_memory_limit, durable_workload& workload) {
  if (rng.chance(70)) {
    workload.wait_percent = rng.between(10, 90);
    if (rng.chance(70))
      workload.question_percent = rng.between(50, 100);
    workload.engine.waiters_max = rng.chance(40) ? 1 : rng.between(2, 100);
  }
  if (rng.chance(70)) {
    workload.row_percent = rng.between(20, 90);
    workload.engine.erased_rows_max = rng.between(2, rng.chance(70) ? 4 : 100);
  }
  // The journals of pools would fill the store.
  if (workload.wait_percent != 0 && !has_memory_limit && rng.chance(60))
    workload.pools = rng.between(1, 2);
  if (rng.chance(70))
    workload.engine.timers_max = rng.below(2);
  if (workload.engine.timers_max == 1)
    workload.engine.held_reminder_bytes_min = 0;
}

} // namespace

durable_workload random_durable_workload(base::random rng, const std::string& set,
                                         std::uint32_t shard_count) {
  const auto percent = [&rng](std::uint64_t most) {
    return rng.chance(60) ? rng.between(1, most) : 0;
  };
  durable_workload out;
  out.engine.set = set;
  out.engine.shard_count = shard_count;
  out.engine.idle_timeout_ms = rng.below(rng.chance(50) ? 200 : 20'000);
  out.engine.cache_bytes_max = rng.below(rng.chance(30) ? 2'000 : 1'000'000);
  out.engine.staged_bytes_max = rng.between(1, rng.chance(20) ? 4'000 : 1'000'000);
  out.engine.reply_retention_ms = 3'000; // A run ends when all leases have expired.
  out.engine.attempts_max = static_cast<std::uint32_t>(rng.between(1, 4));
  out.engine.retry_backoff = {20, 300};
  out.engine.store_retry_ms = rng.between(10, 500);
  out.entities = rng.between(1, 8);
  out.pause_ms_max = rng.between(30, 200);
  out.handler_ms_max = rng.below(10);
  out.fail_percent = percent(30);
  out.late_percent = percent(20);
  out.refused_percent = percent(15);
  if (auto memory = rng.fork(55); memory.chance(30))
    out.engine.memory_share_bytes = memory.below(8'000);
  if (auto history = rng.fork(58); history.chance(50))
    out.engine.history = {history.below(8'000), true, true};
  out.has_stale_reads = rng.fork(59).chance(25);
  return out;
}

void add_durable_faults(base::random rng, bool has_memory_limit, durable_workload& workload) {
  workload.engine.unknown_type_retry_ms = rng.between(200, 3'000);
  workload.engine.crashes_max = static_cast<std::uint32_t>(rng.between(3, 5));
  if (rng.chance(40))
    workload.slow_handler_percent = rng.between(1, 20);
  if (rng.chance(40)) {
    workload.old_release_percent = rng.between(30, 70);
    workload.new_type_percent = rng.between(2, 30);
  }
  if (rng.chance(40))
    workload.poison_max = rng.between(1, 3);
  if (rng.chance(60))
    workload.edit_pause_ms_max = rng.between(200, 3'000);
  if (rng.chance(35)) {
    workload.clock_step_pause_ms_max = rng.between(1'000, 10'000);
    if (rng.chance(15)) // The run lasts until the engines follow a step forward.
      workload.reminder_delay_ms_max = 2 * durable::delivery_clock::forward_step_hold_ms;
    workload.reads_cluster_time = rng.fork(63).chance(60);
  }
  if (rng.chance(60))
    workload.question_percent = rng.between(10, 70);
  if (rng.chance(50))
    workload.expiry_percent = rng.between(5, 40);
  if (rng.chance(25))
    workload.deployment_pause_ms_max = workload.engine.reply_retention_ms;
  if (has_memory_limit)
    workload.padding_bytes_max = rng.between(4'000, 16'000);
  if (auto bugs = rng.fork(2); bugs.chance(60)) {
    workload.engine.attempts_max = 0;
    workload.buggy_percent = bugs.chance(70) ? bugs.between(1, 10) : 0;
  }
  add_waiting_and_rows(rng.fork(1), has_memory_limit, workload);
  if (auto deferrals = rng.fork(65); deferrals.chance(70))
    workload.deferral_percent = deferrals.between(30, 100);
  // The set of a real index has no limit of attempts either.
  workload.has_index = workload.engine.attempts_max == 0 && rng.fork(66).chance(60);
}

void use_sql_storage(base::random rng, durable_workload& workload) {
  auto& storage = workload.engine.sql.emplace();
  storage.cluster = {1, 1};
  storage.journal_retention_ms = rng.below(rng.chance(50) ? 100 : 5'000);
  storage.check_interval_ms = rng.between(200, 2'000);
  storage.poll_interval_ms = rng.between(200, 1'500);
  storage.page_keys_max = rng.between(1, rng.chance(50) ? 4 : 100);
  workload.database_failure_percent = rng.chance(70) ? rng.below(15) : 0;
  workload.failover_pause_ms_max = rng.chance(75) ? rng.between(1'000, 8'000) : 0;
  workload.standby_lag_ms_max = rng.between(200, 5'000);
  if (rng.chance(25)) { // A former owner loads what its successor is about to change.
    workload.late_release_ms_max = 3'000;
    workload.apply_delay_ms_max = 400;
    workload.engine.idle_timeout_ms = 0;
  }
  workload.has_two_servers = rng.chance(30);
}

} // namespace quorate::sim
