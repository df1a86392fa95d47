#include "runtime/base/tables/metrics.hpp"

#include "quorate/internal/node_health.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace quorate {

namespace base {

namespace {

struct metric_definition {
  metric id{};
  counter_info info;
};

using type = counter_type;

constexpr metric_definition metric_definitions[] = {
  {metric::auth_denied_total,
   {"auth_denied_total", type::total, "",
    "Requests and logins that this node denied for lack of credentials or permissions."}},
  {metric::bytes_total,
   {"bytes_total", type::total, "what",
    "Bytes encoded, sent to other nodes, and written to disk."}},
  {metric::calls_expired_total,
   {"calls_expired_total", type::total, "shards",
    "Shard calls and entity messages that expired in a queue of this process."}},
  {metric::calls_hanging,
   {"calls_hanging", type::gauge, "", "Shard calls whose handler has exceeded its timeout."}},
  {metric::calls_queued,
   {"calls_queued", type::gauge, "shards",
    "Shard calls and entity messages that wait in this process's mailboxes."}},
  {metric::calls_rejected_total,
   {"calls_rejected_total", type::total, "shards",
    "Shard calls and entity messages that this process rejected as overloaded."}},
  {metric::calls_total,
   {"calls_total", type::total, "code", "Shard calls made by this process, by outcome."}},
  {metric::calls_us_bucket,
   {"calls_us_bucket", type::histogram, "le", "Latency of shard calls, in microseconds."}},
  {metric::calls_us_total,
   {"calls_us_total", type::total, "", "Total latency of shard calls, in microseconds."}},
  {metric::certificate_in_use,
   {"certificate_in_use", type::text, "",
    "A certificate's port, kind, serial number and subject; the value is its expiry time."}},
  {metric::clock_error_seconds,
   {"clock_error_seconds", type::gauge, "member",
    "How far the wall clock of the voter or learner is from the cluster's time, by this leader; absent if it is right."}},
  {metric::connections_refused_total,
   {"connections_refused_total", type::total, "code",
    "Rejected connections and requests, by error code."}},
  {metric::durable_changes_total,
   {"durable_changes_total", type::total, "shards",
    "Handler calls of durable entities whose changes this process has committed."}},
  {metric::durable_clock_error_seconds,
   {"durable_clock_error_seconds", type::gauge, "shards",
    "How far the wall clock of this host is from the cluster's time; 0 if it is right."}},
  {metric::durable_commits_total,
   {"durable_commits_total", type::total, "shards",
    "Transactions that this process has committed for durable entities."}},
  {metric::durable_database_errors_total,
   {"durable_database_errors_total", type::total, "shards",
    "Requests to the set's database that have failed."}},
  {metric::durable_database_loads_total,
   {"durable_database_loads_total", type::total, "shards",
    "Entities that this process has looked up in the set's database."}},
  {metric::durable_dead_letters_total,
   {"durable_dead_letters_total", type::total, "shards",
    "Reminders and messages that this process has dead-lettered."}},
  {metric::durable_displaced_total,
   {"durable_displaced_total", type::total, "shards",
    "Entities that were passivated or reloaded because the set exceeded its memory budget."}},
  {metric::durable_handler_calls_total,
   {"durable_handler_calls_total", type::total, "shards/message",
    "Handler calls that have started."}},
  {metric::durable_handler_ms_total,
   {"durable_handler_ms_total", type::total, "shards/message", "The time that handlers have run."}},
  {metric::durable_journal_bytes,
   {"durable_journal_bytes", type::gauge, "shards",
    "The store's memory that the journals of this process's shards use, in a set in SQL."}},
  {metric::durable_memory_budget_bytes,
   {"durable_memory_budget_bytes", type::gauge, "shards",
    "The set's current share of this process's memory budget, in bytes; 0: no limit."}},
  {metric::durable_memory_bytes,
   {"durable_memory_bytes", type::gauge, "shards",
    "The estimated memory of the set's entities, rows and wake-up times in this process, in bytes."}},
  {metric::durable_overdue_ms,
   {"durable_overdue_ms", type::gauge, "shards",
    "How long the oldest due reminder has waited, or the oldest inbox has had a backlog."}},
  {metric::durable_problems_total,
   {"durable_problems_total", type::total, "shards",
    "Failed deliveries, exceptions, stuck handlers, unreadable data and refused writes."}},
  {metric::durable_queue_delay_ms_total,
   {"durable_queue_delay_ms_total", type::total, "shards/message",
    "The time that requests, messages and due reminders have waited for their handlers."}},
  {metric::durable_refused_partitions,
   {"durable_refused_partitions", type::gauge, "shards",
    "Shards that this process refuses, because the set's database fails or doesn't match the store."}},
  {metric::durable_refused_rows_total,
   {"durable_refused_rows_total", type::total, "shards",
    "Changes of entities that the set's database has accepted only without their JSON."}},
  {metric::durable_refused_total,
   {"durable_refused_total", type::total, "shards",
    "Handler calls that the store refused, and requests that were dropped from a mailbox or rejected at a limit."}},
  {metric::durable_rows_loaded_total,
   {"durable_rows_loaded_total", type::total, "shards",
    "Rows that this process has read to activate entities."}},
  {metric::durable_scheduled,
   {"durable_scheduled", type::gauge, "shards",
    "Entities of this process that wait for a reminder or a message."}},
  {metric::durable_staged_bytes,
   {"durable_staged_bytes", type::gauge, "shards",
    "Changes of durable entities that wait for their commit."}},
  {metric::durable_waiting_requests,
   {"durable_waiting_requests", type::gauge, "shards",
    "Requests that wait for a change of an entity of this process."}},
  {metric::durable_waits_total,
   {"durable_waits_total", type::total, "shards",
    "Handler calls that have made their request or question wait."}},
  {metric::elections_total,
   {"elections_total", type::total, "", "Elections that the node started."}},
  {metric::entities_activated_total,
   {"entities_activated_total", type::total, "shards",
    "Entities that this process has activated."}},
  {metric::entities_active,
   {"entities_active", type::gauge, "shards", "Entities that are active in this process."}},
  {metric::entities_killed_total,
   {"entities_killed_total", type::total, "shards",
    "Entities that were killed because they didn't stop in time."}},
  {metric::entities_passivated_total,
   {"entities_passivated_total", type::total, "shards",
    "Entities that this process has passivated."}},
  {metric::entity_messages_lost_total,
   {"entity_messages_lost_total", type::total, "shards",
    "One-way messages from this process that were or may have been lost."}},
  {metric::feature_level,
   {"feature_level", type::gauge, "", "The feature level that the node has applied."}},
  {metric::floor_refusals_total,
   {"floor_refusals_total", type::total, "",
    "Messages rejected because their configuration predates the node's own removal from "
    "consensus."}},
  {metric::heartbeats_sent_total,
   {"heartbeats_sent_total", type::total, "", "Heartbeats sent while outside of consensus."}},
  {metric::idempotency_retention_seconds,
   {"idempotency_retention_seconds", type::gauge, "",
    "The default retention of idempotency keys: a day, or less if they were removed for lack of memory in this term. Leader only."}},
  {metric::jobs_done_total,
   {"jobs_done_total", type::total, "queue", "Jobs that this process has completed or refused."}},
  {metric::jobs_failed_total,
   {"jobs_failed_total", type::total, "queue", "Failed job attempts in this process."}},
  {metric::jobs_running,
   {"jobs_running", type::gauge, "queue", "Jobs currently running in this process."}},
  {metric::jobs_worker_errors_total,
   {"jobs_worker_errors_total", type::total, "queue",
    "Refusals and other problems that this process's workers have reported."}},
  {metric::kv_bytes, {"kv_bytes", type::gauge, "", "The size of all keys and values, in bytes."}},
  {metric::kv_erasures_total,
   {"kv_erasures_total", type::total, "", "Keys that this node has deleted from its store."}},
  {metric::kv_history_bytes,
   {"kv_history_bytes", type::gauge, "", "Memory used by the retained history, in bytes."}},
  {metric::kv_history_disk_bytes,
   {"kv_history_disk_bytes", type::gauge, "", "Disk space used by the history, in bytes."}},
  {metric::kv_history_events,
   {"kv_history_events", type::gauge, "", "Events in the retained history."}},
  {metric::kv_history_limit_bytes,
   {"kv_history_limit_bytes", type::gauge, "",
    "History size above which the leader compacts, in bytes."}},
  {metric::kv_leases, {"kv_leases", type::gauge, "", "Leases in the key-value store."}},
  {metric::kv_puts_total, {"kv_puts_total", type::total, "", "Puts that this node has applied."}},
  {metric::kv_read_us_bucket,
   {"kv_read_us_bucket", type::histogram, "le",
    "Latency of the reads that this node served, in microseconds."}},
  {metric::kv_read_us_total,
   {"kv_read_us_total", type::total, "", "Total latency of reads, in microseconds."}},
  {metric::kv_readable_revision,
   {"kv_readable_revision", type::gauge, "", "The oldest revision that isn't compacted."}},
  {metric::kv_watches, {"kv_watches", type::gauge, "", "Watches that the node serves."}},
  {metric::kv_write_us_bucket,
   {"kv_write_us_bucket", type::histogram, "le",
    "Latency of the writes that this node served as the leader, in microseconds."}},
  {metric::kv_write_us_total,
   {"kv_write_us_total", type::total, "", "Total latency of writes, in microseconds."}},
  {metric::leaderships_total,
   {"leaderships_total", type::total, "", "Elections that the node won."}},
  {metric::load_remaining_bytes,
   {"load_remaining_bytes", type::gauge, "",
    "The part of a snapshot that the node has yet to load, in bytes."}},
  {metric::load_remaining_entries,
   {"load_remaining_entries", type::gauge, "",
    "Log entries that the node has yet to read from disk and apply."}},
  {metric::local_state_diverged,
   {"local_state_diverged", type::gauge, "",
    "1 if the data of this node differs from the data of a majority of the voters."}},
  {metric::logs_retired_total,
   {"logs_retired_total", type::total, "",
    "Logs that were dropped because the node left consensus."}},
  {metric::member_reachable,
   {"member_reachable", type::gauge, "member",
    "1 if the voter or learner responds to this node; absent if this node has no reason to contact it."}},
  {metric::memory_bytes,
   {"memory_bytes", type::gauge, "",
    "Memory that the data counts against the memory limit, excluding history, in bytes."}},
  {metric::memory_limit_bytes,
   {"memory_limit_bytes", type::gauge, "",
    "Memory use above which the leader refuses growth, in bytes; 0: no limit."}},
  {metric::memory_reclaimable_bytes,
   {"memory_reclaimable_bytes", type::gauge, "",
    "Resident memory that deleted data still occupies, as far as it counts against the limit."}},
  {metric::messages_dropped_total,
   {"messages_dropped_total", type::total, "",
    "Messages dropped because they were meant for another cluster, storage or incarnation."}},
  {metric::messages_misdirected_total,
   {"messages_misdirected_total", type::total, "", "Messages dropped before consensus saw them."}},
  {metric::messages_sent_total,
   {"messages_sent_total", type::total, "", "Messages to other nodes, of all kinds."}},
  {metric::procedure_failures_total,
   {"procedure_failures_total", type::total, "procedure",
    "Runs that returned an error, threw, or exceeded a limit."}},
  {metric::procedure_faults_total,
   {"procedure_faults_total", type::total, "procedure",
    "Calls that crashed or blocked another node while it was the leader."}},
  {metric::procedure_longest_us,
   {"procedure_longest_us", type::gauge, "procedure",
    "The longest run since the node started, in microseconds."}},
  {metric::procedure_runs_total,
   {"procedure_runs_total", type::total, "procedure", "Runs of the procedure on this node."}},
  {metric::procedure_us_total,
   {"procedure_us_total", type::total, "procedure",
    "Total run time of the procedure, in microseconds."}},
  {metric::procedure_waits_total,
   {"procedure_waits_total", type::total, "procedure",
    "Runs that were discarded because other writes to their keys were in flight."}},
  {metric::proposals_refused_total,
   {"proposals_refused_total", type::total, "",
    "Proposals that the leader rejected as overloaded."}},
  {metric::proposals_total, {"proposals_total", type::total, "", "Entries proposed."}},
  {metric::queue_delayed_jobs,
   {"queue_delayed_jobs", type::gauge, "queue",
    "Jobs that wait for their time or their next attempt. Leader only."}},
  {metric::queue_failed_jobs,
   {"queue_failed_jobs", type::gauge, "queue", "Jobs in the dead-letter list. Leader only."}},
  {metric::queue_index_build_ms,
   {"queue_index_build_ms", type::gauge, "",
    "How long this leader took to index all queues after its election."}},
  {metric::queue_index_bytes,
   {"queue_index_bytes", type::gauge, "",
    "The estimated memory of this leader's index of all queues."}},
  {metric::queue_oldest_ready_ms,
   {"queue_oldest_ready_ms", type::gauge, "queue",
    "How long the oldest ready job has waited. Leader only."}},
  {metric::queue_paused,
   {"queue_paused", type::gauge, "queue", "1 if the queue is paused. Leader only."}},
  {metric::queue_ready_jobs,
   {"queue_ready_jobs", type::gauge, "queue", "Jobs that wait for a free worker. Leader only."}},
  {metric::queue_results_dropped_total,
   {"queue_results_dropped_total", type::total, "",
    "Results of completed jobs that were dropped to free memory, in this term. Leader only."}},
  {metric::queue_running_jobs,
   {"queue_running_jobs", type::gauge, "queue", "Jobs that a worker has claimed. Leader only."}},
  {metric::queue_schedule_problem,
   {"queue_schedule_problem", type::gauge, "queue",
    "1 if a schedule doesn't fire as declared. Leader only."}},
  {metric::queue_workers,
   {"queue_workers", type::gauge, "queue", "Workers that poll the queue. Leader only."}},
  {metric::quorum_lost,
   {"quorum_lost", type::gauge, "",
    "1 while this node has no leader, and too few voters respond to elect one."}},
  {metric::reads_total, {"reads_total", type::total, "", "Client reads that the node received."}},
  {metric::refusals_total,
   {"refusals_total", type::total, "code", "Requests that this node refused, by error code."}},
  {metric::registrations_sent_total,
   {"registrations_sent_total", type::total, "", "Registration requests sent."}},
  {metric::replica_lagging,
   {"replica_lagging", type::gauge, "",
    "1 while the node redirects its clients, because it doesn't keep up with the leader."}},
  {metric::rights_enabled, {"rights_enabled", type::gauge, "", "1 if auth (RBAC) is enabled."}},
  {metric::shards_begun_total,
   {"shards_begun_total", type::total, "shards",
    "Shards that this process has acquired, by shard set."}},
  {metric::shards_hanging,
   {"shards_hanging", type::gauge, "shards", "Shards whose callback has timed out or thrown."}},
  {metric::shards_held, {"shards_held", type::gauge, "shards", "Shards that this process owns."}},
  {metric::slow_requests_total,
   {"slow_requests_total", type::total, "",
    "Client requests that took longer than --slow-request."}},
  {metric::snapshots_installed_total,
   {"snapshots_installed_total", type::total, "", "Snapshots installed from a leader."}},
  {metric::state_diverged,
   {"state_diverged", type::gauge, "member",
    "1 if the data of the voter or learner differs from the data of this leader; otherwise absent."}},
  {metric::state_hash_comparisons_total,
   {"state_hash_comparisons_total", type::total, "",
    "Comparisons of a follower's state hash that this node has made as the leader."}},
  {metric::storage_damage_total,
   {"storage_damage_total", type::total, "",
    "Damaged snapshot files and log entries that the node has replaced by a new snapshot."}},
  {metric::storage_hangs_ended_total,
   {"storage_hangs_ended_total", type::total, "", "Disk stalls that have ended."}},
  {metric::storage_hangs_total,
   {"storage_hangs_total", type::total, "",
    "Disk stalls: operations that took longer than two election timeouts."}},
  {metric::storage_in_memory,
   {"storage_in_memory", type::gauge, "", "1 if the node keeps its data in memory only."}},
  {metric::storage_slow,
   {"storage_slow", type::gauge, "",
    "1 while the node redirects its clients, because its disk is much slower than a quorum."}},
  {metric::storage_sync_us_bucket,
   {"storage_sync_us_bucket", type::histogram, "le", "Latency of disk syncs, in microseconds."}},
  {metric::storage_sync_us_total,
   {"storage_sync_us_total", type::total, "", "Total time of disk syncs, in microseconds."}},
  {metric::storage_syncs_total, {"storage_syncs_total", type::total, "", "Disk syncs."}},
  {metric::transitions_total,
   {"transitions_total", type::total, "kind",
    "Committed changes of the nodes config that the node applied, by event."}},
  {metric::views_sent_total,
   {"views_sent_total", type::total, "",
    "Views of the cluster sent to nodes outside of consensus."}},
};

/// Checks that the rows can be indexed by enumerator and binary-searched by name.
constexpr bool is_metric_table_sorted() {
  for (std::size_t i = 0; i < std::size(metric_definitions); ++i)
    if (static_cast<std::size_t>(metric_definitions[i].id) != i
        || (i > 0 && metric_definitions[i].info.name <= metric_definitions[i - 1].info.name))
      return false;
  return true;
}
static_assert(is_metric_table_sorted());
static_assert(std::size(metric_definitions)
              == static_cast<std::size_t>(metric::views_sent_total) + 1);

} // namespace

std::string_view name_of(metric id) noexcept {
  return metric_definitions[static_cast<std::size_t>(id)].info.name;
}

void append_counter(std::vector<counter>& to, metric id, std::uint64_t value, std::string label) {
  to.push_back({std::string{name_of(id)}, std::move(label), value});
}

} // namespace base

const std::vector<counter_info>& all_counters() {
  static const auto infos = [] {
    std::vector<counter_info> out;
    for (const auto& row : base::metric_definitions)
      out.push_back(row.info);
    return out;
  }();
  return infos;
}

counter_info info_of_counter(std::string_view name) noexcept {
  const auto* end = std::end(base::metric_definitions);
  const auto* found = std::lower_bound(
    std::begin(base::metric_definitions), end, name,
    [](const base::metric_definition& row, std::string_view wanted) {
      return row.info.name < wanted;
    });
  if (found != end && found->info.name == name)
    return found->info;
  const auto type = name.ends_with("_bucket")  ? counter_type::histogram
                    : name.ends_with("_total") ? counter_type::total
                                               : counter_type::gauge;
  return {name, type, "label", "A counter of the node."};
}

} // namespace quorate
