#include "quorate/internal/node_health.hpp"
#include "quorate/internal/replica_health.hpp"
#include "runtime/base/tables/metrics.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate {

namespace {

/// A member that has been silent for this long isn't merely slow to store the probe.
constexpr std::uint64_t probed_silence_ms_max = 400;

bool is_replica(const node_row& row) {
  return row.role != node_role::outsider;
}

/// A lost member's successor may have the same name.
std::string label_of(const node_record& node) {
  return node.name + (node.lost ? " (" + to_string(node.id) + ')' : "");
}

const result<node_status>* reply_of(node_id node, const replica_reports& reports) {
  const auto found = reports.statuses.find(node);
  return found != reports.statuses.end() ? &found->second : nullptr;
}

const node_status* status_of(node_id node, const replica_reports& reports) {
  const auto* reply = reply_of(node, reports);
  return reply != nullptr && *reply ? &**reply : nullptr;
}

bool is_silence(const error& failure) {
  return failure.code == errc::unreachable || failure.code == errc::deadline_exceeded;
}

/// Returns null if there was no probe, or if the leader doesn't count the node as a replica.
const member_health* probe_result_of(node_id node, const replica_reports& reports) {
  if (!reports.probe)
    return nullptr;
  const auto found = std::ranges::find(reports.probe->nodes, node, &member_health::node);
  return found != reports.probe->nodes.end() ? &*found : nullptr;
}

/// Always false for a learner, because the probe doesn't wait for learners.
bool has_missed_probe(const node_row& row, const replica_reports& reports) {
  if (!reports.probe || row.record.state != node_state::member)
    return false;
  const auto* probed = probe_result_of(row.record.id, reports);
  return probed == nullptr || !probed->written;
}

/// Returns whether the node replicates and votes, but waits for the cluster's feature level.
bool awaits_feature_level(const node_status& status) {
  return health_of(status) == node_health::loading
         && status.waits_for.code == errc::feature_level_too_low;
}

/// Returns whether the node serves, although it has little disk space or memory, or may have.
bool is_serving(node_health health) {
  using enum node_health;
  return health == ok || health == unknown || health == disk_low || health == disk_none
         || health == memory_low;
}

std::string describe_status(node_health health, const std::string& name,
                            const node_status& status) {
  using enum node_health;
  switch (health) {
  case halted:
    return name + " has halted: " + status.halted.message;
  case mistaken:
    return "A different node responds at the address of " + name + ", or its disk is empty.";
  case disk_hangs:
    return "The disk of " + name + " is stuck: operations neither complete nor fail.";
  case loading:
    return awaits_feature_level(status) ? name + " serves no requests. " + status.waits_for.message
                                        : name + " is loading its data.";
  case diverged:
    return name + " serves no requests, because its data differs from the data of a majority.";
  case disk_slow:
    return "The disk of " + name + " is much slower than the other disks.";
  case lagging:
    return status.room == disk_room::none
             ? "The disk of " + name + " is full, so the node takes no entries."
             : name + " serves no requests, because it doesn't keep up with the leader.";
  case disk_low:
  case disk_none:
    return "The disk of " + name + " is almost full.";
  case memory_low:
    return "The data of " + name + " uses "
           + std::to_string(static_cast<int>(100 * memory_taken(status)))
           + " % of its memory limit.";
  default:
    return {};
  }
}

std::string describe_silence(const node_record& node, const replica_reports& reports) {
  const auto* reply = reply_of(node.id, reports);
  const auto* probed = probe_result_of(node.id, reports);
  if (reply != nullptr && !*reply && !is_silence(reply->error()))
    return node.name + " can't be queried: " + reply->error().message;
  if (status_of(node.id, reports) == nullptr)
    return node.name + " doesn't answer.";
  if (probed != nullptr && probed->silent_ms >= probed_silence_ms_max)
    return node.name + " doesn't answer the leader.";
  return node.name + " hasn't persisted the leader's latest probe"
         + (probed == nullptr ? "" : ": it lags by " + std::to_string(probed->lacks) + " entries")
         + '.';
}

/// A spare that is absent, or is receiving its data, is only a warning.
void add_problem(cluster_health& summary, const node_row& row, node_health health,
                 const replica_reports& reports) {
  using enum node_health;
  const bool is_spare = row.role == node_role::learner;
  if (health == lost) {
    summary.reasons.push_back("The disk of " + label_of(row.record) + " is lost.");
  } else if (health == silent && is_spare) {
    summary.silent_spare = "The spare " + describe_silence(row.record, reports);
    summary.warnings.push_back(summary.silent_spare);
  } else if (health == silent) {
    summary.reasons.push_back(describe_silence(row.record, reports));
  } else if (health != ok && health != unknown) {
    const auto& status = *status_of(row.record.id, reports);
    const bool catches_up = (health == loading && !awaits_feature_level(status))
                            || (health == lagging && status.room != disk_room::none);
    (is_spare && catches_up ? summary.warnings : summary.reasons)
      .push_back(describe_status(health, row.record.name, status));
  }
}

void add_replica(cluster_health& summary, const node_row& row, const replica_reports& reports) {
  const auto health = health_of(row, reports);
  const auto* status = status_of(row.record.id, reports);
  if (row.record.state == node_state::member) {
    ++summary.members;
    if (is_serving(health) || (health == node_health::loading && awaits_feature_level(*status)))
      ++summary.members_live;
    else
      summary.members_down.push_back(row.record.id);
  }
  summary.feature_level = std::min(summary.feature_level, row.record.versions.feature_level);
  if (status != nullptr)
    summary.term = std::max(summary.term, status->current_term.value);
  add_problem(summary, row, health, reports);
}

/// The leader compares the state hashes and the clocks, and reports each mismatch as a counter.
void add_mismatches(cluster_health& summary, const node_status& leader) {
  for (const auto& counter : leader.counters)
    if (counter.name == base::name_of(base::metric::state_diverged) && counter.value != 0)
      summary.reasons.push_back("The data of " + counter.label
                                + " differs from the data of the leader " + leader.name + '.');
    else if (counter.name == base::name_of(base::metric::clock_error_seconds))
      summary.reasons.push_back("The wall clock of " + counter.label + " is wrong by "
                                + std::to_string(counter.value) + " s.");
}

/// Warns about in-memory members if other members use disks.
void warn_about_in_memory_members(cluster_health& summary, const nodes_view& view,
                                  const replica_reports& reports) {
  std::vector<std::string> warnings;
  bool has_member_on_disk = false;
  for (const auto& row : view.rows) {
    const auto* status = status_of(row.record.id, reports);
    if (status == nullptr || row.record.state != node_state::member)
      continue;
    const auto in_memory = std::ranges::find(
      status->counters, base::name_of(base::metric::storage_in_memory), &counter::name);
    if (in_memory == status->counters.end())
      continue;
    if (in_memory->value == 0)
      has_member_on_disk = true;
    else
      warnings.push_back(
        row.record.name
        + " keeps its data in memory, unlike other members: when its process exits, the "
          "member is lost. Start it with --data-dir instead of --in-memory.");
  }
  if (has_member_on_disk)
    summary.warnings.append_range(warnings);
}

} // namespace

// -- one node -------------------------------------------------------------------------------------

std::string_view to_string(node_health health) noexcept {
  constexpr std::array<std::string_view, 14> names{
    "ok",      "-",        "lost",      "silent",  "mistaken", "halted",    "disk_hangs",
    "loading", "diverged", "disk_slow", "lagging", "disk_low", "disk_none", "memory_low"};
  static_assert(names.size() == std::to_underlying(node_health::memory_low) + 1);
  return names[std::to_underlying(health)];
}

node_health health_of(const node_status& status) noexcept {
  if (status.halted.code != errc::none)
    return node_health::halted;
  if (disk_hangs(status))
    return node_health::disk_hangs;
  switch (condition_of(status)) {
  case replica_condition::loading:
    return node_health::loading;
  case replica_condition::diverged:
    return node_health::diverged;
  case replica_condition::slow_disk:
    return node_health::disk_slow;
  case replica_condition::lagging:
    return node_health::lagging;
  case replica_condition::ready:
    break;
  }
  if (status.room != disk_room::enough)
    return status.room == disk_room::low ? node_health::disk_low : node_health::disk_none;
  return memory_taken(status) >= memory_taken_alarm ? node_health::memory_low : node_health::ok;
}

std::string describe_health(const node_status& status) {
  return describe_status(health_of(status), status.name, status);
}

// -- members and learners -------------------------------------------------------------------------

node_health health_of(const node_row& row, const replica_reports& reports) {
  using enum node_health;
  if (row.record.lost)
    return lost;
  const auto* reply = reply_of(row.record.id, reports);
  if (reply == nullptr)
    return has_missed_probe(row, reports) ? silent : unknown;
  if (!*reply)
    return silent;
  const auto health = health_of(**reply);
  // A starting node that hasn't read its id from its disk counts as another node.
  if (health != halted && (*reply)->id != row.record.id)
    return mistaken;
  if (is_serving(health) && has_missed_probe(row, reports))
    return health == disk_none ? lagging : silent;
  return health;
}

std::optional<std::uint64_t> lag_of(node_id node, const nodes_view& view,
                                    const replica_reports& reports) {
  const auto* status = status_of(node, reports);
  const auto* leader = status_of(view.leader, reports);
  if (status == nullptr || leader == nullptr || !status->has_log)
    return std::nullopt;
  // The two statuses were sampled at different times, so the node may appear ahead of the leader.
  return leader->commit > status->applied ? leader->commit.value - status->applied.value : 0;
}

std::vector<node_certificates> certificates_of_replicas(const nodes_view& view,
                                                        const replica_reports& reports) {
  std::vector<node_certificates> out;
  for (const auto& row : view.rows)
    if (const auto* reply = reply_of(row.record.id, reports);
        reply != nullptr && !row.record.lost && (*reply || !is_silence(reply->error())))
      out.push_back(certificates_of(row.record, *reply));
  return out;
}

cluster_health assess_replicas(const nodes_view& view, const replica_reports& reports,
                               std::string_view plan) {
  cluster_health summary;
  summary.feature_level = UINT16_MAX;
  for (const auto& row : view.rows)
    if (is_replica(row))
      add_replica(summary, row, reports);
  summary.critical_zones = critical_zones(view, summary.members_down);
  if (const auto* leader = status_of(view.leader, reports))
    add_mismatches(summary, *leader);
  warn_about_in_memory_members(summary, view, reports);
  const auto tolerance_of = [](std::int64_t live, std::int64_t members) {
    return live - (members / 2 + 1);
  };
  summary.tolerates = tolerance_of(summary.members_live, summary.members);
  const auto target = view.policy.target_members;
  if (summary.members != target)
    summary.reasons.push_back(std::to_string(summary.members) + " of " + std::to_string(target)
                              + " target members. " + std::string{plan});
  if (summary.tolerates < 0)
    summary.reasons.emplace_back("There is no quorum of live members.");
  else if (const auto wanted = tolerance_of(target, target); summary.tolerates < wanted)
    summary.reasons.push_back("The cluster tolerates " + std::to_string(summary.tolerates)
                              + " more failures, not " + std::to_string(wanted) + '.');
  return summary;
}

} // namespace quorate
