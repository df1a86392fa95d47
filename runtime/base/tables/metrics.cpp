#include "runtime/base/tables/metrics.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace quorate {

namespace base {

namespace {

struct metric_row {
  metric id{};
  counter_info info;
};

using type = counter_type;

constexpr metric_row metric_rows[] = {
  {metric::bytes_total,
   {"bytes_total", type::total, "what",
    "Bytes that were encoded, sent to other nodes, and handed to the disk."}},
  {metric::calls_hanging,
   {"calls_hanging", type::gauge, "", "Calls that this process handles for too long."}},
  {metric::calls_total,
   {"calls_total", type::total, "code",
    "Calls of this process to the holders of shards, by what became of them."}},
  {metric::calls_us_bucket,
   {"calls_us_bucket", type::histogram, "le",
    "How long calls to the holders of shards took, in microseconds."}},
  {metric::calls_us_total,
   {"calls_us_total", type::total, "",
    "All that calls to the holders of shards took, in microseconds."}},
  {metric::connections_refused_total,
   {"connections_refused_total", type::total, "code",
    "Rejected connections and requests, by error code."}},
  {metric::elections_total, {"elections_total", type::total, "", "Elections that the node began."}},
  {metric::floor_refusals_total,
   {"floor_refusals_total", type::total, "",
    "Messages of a configuration older than the node's own dismissal."}},
  {metric::heartbeats_sent_total,
   {"heartbeats_sent_total", type::total, "", "Heartbeats sent while outside of consensus."}},
  {metric::jobs_done_total,
   {"jobs_done_total", type::total, "queue", "Jobs of a queue that this process has done."}},
  {metric::jobs_failed_total,
   {"jobs_failed_total", type::total, "queue", "Attempts of this process that have failed."}},
  {metric::jobs_running,
   {"jobs_running", type::gauge, "queue", "Jobs that this process does at present."}},
  {metric::kv_erasures_total,
   {"kv_erasures_total", type::total, "", "Keys that this node has erased from its store."}},
  {metric::kv_history_bytes,
   {"kv_history_bytes", type::gauge, "", "What the changes that are kept take in memory."}},
  {metric::kv_history_disk_bytes,
   {"kv_history_disk_bytes", type::gauge, "", "What the history takes on this node's disk."}},
  {metric::kv_history_events,
   {"kv_history_events", type::gauge, "", "Changes of keys that can still be watched."}},
  {metric::kv_history_limit_bytes,
   {"kv_history_limit_bytes", type::gauge, "",
    "What they may take before the leader compacts them."}},
  {metric::kv_leases, {"kv_leases", type::gauge, "", "Leases of the key-value store."}},
  {metric::kv_puts_total,
   {"kv_puts_total", type::total, "", "Values that this node has put into its store."}},
  {metric::kv_readable_revision,
   {"kv_readable_revision", type::gauge, "", "The first revision that isn't compacted."}},
  {metric::kv_watches, {"kv_watches", type::gauge, "", "Watches that the node serves."}},
  {metric::leaderships_total,
   {"leaderships_total", type::total, "", "Elections that the node won."}},
  {metric::logs_retired_total,
   {"logs_retired_total", type::total, "",
    "Logs that were dropped because the node left consensus."}},
  {metric::memory_bytes,
   {"memory_bytes", type::gauge, "",
    "What the data takes in memory without its history, the next snapshot included."}},
  {metric::memory_limit_bytes,
   {"memory_limit_bytes", type::gauge, "",
    "What it may take before a leader refuses to add to it; 0: anything."}},
  {metric::messages_dropped_total,
   {"messages_dropped_total", type::total, "",
    "Messages that didn't fit the node's cluster, storage or life."}},
  {metric::messages_misdirected_total,
   {"messages_misdirected_total", type::total, "", "Messages dropped before consensus saw them."}},
  {metric::messages_sent_total,
   {"messages_sent_total", type::total, "", "Messages to other nodes, of all kinds."}},
  {metric::procedure_failures_total,
   {"procedure_failures_total", type::total, "procedure",
    "Runs that returned an error, threw, or went beyond a limit."}},
  {metric::procedure_faults_total,
   {"procedure_faults_total", type::total, "procedure",
    "Calls that crashed or blocked another node while it was the leader."}},
  {metric::procedure_longest_us,
   {"procedure_longest_us", type::gauge, "procedure",
    "The longest run in this life of the node, in microseconds."}},
  {metric::procedure_runs_total,
   {"procedure_runs_total", type::total, "procedure", "How often the node has run it."}},
  {metric::procedure_us_total,
   {"procedure_us_total", type::total, "procedure", "All that its runs took, in microseconds."}},
  {metric::procedure_waits_total,
   {"procedure_waits_total", type::total, "procedure",
    "Runs that didn't count, because other writes of their keys were under way."}},
  {metric::proposals_refused_total,
   {"proposals_refused_total", type::total, "", "Entries that the leader had no room for."}},
  {metric::proposals_total, {"proposals_total", type::total, "", "Entries proposed."}},
  {metric::reads_total, {"reads_total", type::total, "", "Reads that clients asked of the node."}},
  {metric::refusals_total,
   {"refusals_total", type::total, "code", "What this node refused, by code."}},
  {metric::registrations_sent_total,
   {"registrations_sent_total", type::total, "", "Requests to be registered that were sent."}},
  {metric::rights_enabled,
   {"rights_enabled", type::gauge, "", "Whether users and their rights are switched on: 1, or 0."}},
  {metric::serves,
   {"serves", type::text, "",
    "Where the node serves another protocol: the protocol's name, and an address."}},
  {metric::shards_begun_total,
   {"shards_begun_total", type::total, "shards",
    "Shards that have begun in this process, by the name of their set."}},
  {metric::shards_hanging,
   {"shards_hanging", type::gauge, "shards",
    "Shards whose callback takes too long, or has thrown."}},
  {metric::shards_held,
   {"shards_held", type::gauge, "shards", "Shards that this process works on."}},
  {metric::slow_requests_total,
   {"slow_requests_total", type::total, "",
    "Requests of clients that took longer than --slow-request."}},
  {metric::snapshots_installed_total,
   {"snapshots_installed_total", type::total, "", "Snapshots taken over from a leader."}},
  {metric::storage_hangs_ended_total,
   {"storage_hangs_ended_total", type::total, "", "Times that the disk answered again."}},
  {metric::storage_hangs_total,
   {"storage_hangs_total", type::total, "",
    "Times that the disk owed an answer for two election timeouts."}},
  {metric::storage_in_memory,
   {"storage_in_memory", type::gauge, "", "1 if the node keeps its data in memory only."}},
  {metric::storage_sync_us_bucket,
   {"storage_sync_us_bucket", type::histogram, "le",
    "How long the disk took to make writes durable, in microseconds."}},
  {metric::storage_sync_us_total,
   {"storage_sync_us_total", type::total, "",
    "All that the disk took to make writes durable, in microseconds."}},
  {metric::storage_syncs_total,
   {"storage_syncs_total", type::total, "", "Writes that the disk made durable."}},
  {metric::transitions_total,
   {"transitions_total", type::total, "kind",
    "Committed changes of the nodes config that the node applied, by event."}},
  {metric::views_sent_total,
   {"views_sent_total", type::total, "",
    "Views of the cluster sent to nodes outside of consensus."}},
  {metric::waits_for,
   {"waits_for", type::text, "", "Why the node waits; the value is the error's code."}},
};

/// Each enumerator finds its row by its number, and each name by halves.
constexpr bool are_in_order() {
  for (std::size_t i = 0; i < std::size(metric_rows); ++i)
    if (static_cast<std::size_t>(metric_rows[i].id) != i
        || (i > 0 && metric_rows[i].info.name <= metric_rows[i - 1].info.name))
      return false;
  return true;
}
static_assert(are_in_order());
static_assert(std::size(metric_rows) == static_cast<std::size_t>(metric::waits_for) + 1);

bool ends_with(std::string_view text, std::string_view suffix) noexcept {
  return text.size() >= suffix.size() && text.substr(text.size() - suffix.size()) == suffix;
}

} // namespace

std::string_view name_of(metric which) noexcept {
  return metric_rows[static_cast<std::size_t>(which)].info.name;
}

void add(std::vector<counter>& to, metric which, std::uint64_t value, std::string label) {
  to.push_back({std::string{name_of(which)}, std::move(label), value});
}

} // namespace base

const std::vector<counter_info>& all_counters() {
  static const auto all = [] {
    std::vector<counter_info> out;
    for (const auto& row : base::metric_rows)
      out.push_back(row.info);
    return out;
  }();
  return all;
}

counter_info info_of_counter(std::string_view name) noexcept {
  const auto* end = std::end(base::metric_rows);
  const auto* found = std::lower_bound(
    std::begin(base::metric_rows), end, name,
    [](const base::metric_row& row, std::string_view wanted) { return row.info.name < wanted; });
  if (found != end && found->info.name == name)
    return found->info;
  const auto type = base::ends_with(name, "_bucket")  ? counter_type::histogram
                    : base::ends_with(name, "_total") ? counter_type::total
                                                      : counter_type::gauge;
  return {name, type, "label", "A counter of the node."};
}

} // namespace quorate
