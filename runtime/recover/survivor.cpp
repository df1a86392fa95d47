#include "runtime/recover/survivor.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/retirement.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/whole_snapshot.hpp"
#include "runtime/recover/failed_entry.hpp"

#include <algorithm>
#include <utility>

namespace quorate::recover {

namespace {

error invalid_entry_error(const raft::entry& entry, const std::string& reason) {
  return make_error(errc::malformed,
                    "entry " + std::to_string(entry.index.value) + " can't be applied: " + reason);
}

/// Applies a membership entry to a scratch config first, because the state machine aborts on
/// invalid entries.
result<void> dry_run_membership_entry(const raft::entry& entry, membership::nodes_config& trial) {
  const auto change = base::decode<membership::delta>(entry.payload.view());
  if (!change)
    return invalid_entry_error(entry, change.error().message);
  if (entry.config == nullptr || *entry.config != change->config)
    return invalid_entry_error(entry, "its configuration isn't that of its change.");
  if (change->feature_level > membership::this_build.feature_level)
    return make_error(errc::feature_level_too_low,
                      "entry " + std::to_string(entry.index.value) + " is of feature level "
                        + std::to_string(change->feature_level)
                        + ": use a build that is as new as the cluster.");
  if (const auto done = trial.apply(*change); !done)
    return invalid_entry_error(entry, done.error().message);
  return {};
}

result<void> dry_run_entry(const raft::entry& entry, membership::nodes_config& trial) {
  switch (entry.kind) {
  case raft::entry_kind::noop:
    return {};
  case raft::entry_kind::command:
    if (const auto command = kv::read_command(entry.payload); !command)
      return invalid_entry_error(entry, command.error().message);
    return {};
  case raft::entry_kind::membership:
    return dry_run_membership_entry(entry, trial);
  }
  return invalid_entry_error(entry, "its kind is unknown.");
}

/// Records an invalid entry in `summary`.
result<machine::machine> replay_log(const storage::recovered& disk, const replay_scope& scope,
                                    survivor& summary) {
  machine::machine out;
  if (disk.image != nullptr) {
    auto loaded = machine::machine::load(disk.image->image.view(), disk.image->last);
    if (!loaded)
      return loaded.error();
    out = std::move(loaded).value();
  }
  const auto report_progress = [&] {
    if (scope.on_progress)
      scope.on_progress(out);
  };
  report_progress();
  auto trial = out.nodes();
  for (const auto& entry : disk.entries) {
    if (entry.index <= out.applied().index)
      continue; // Retained for lagging followers; already in the snapshot.
    if (scope.to_index && entry.index > *scope.to_index)
      break;
    if (const auto fits = dry_run_entry(entry, trial); !fits) {
      if (fits.error().code == errc::malformed)
        summary.failure = describe_failed_entry(entry, failure_cause::invalid_entry,
                                                "it is invalid");
      return fits.error();
    }
    if (scope.skips_commands && entry.kind == raft::entry_kind::command)
      out.apply(raft::entry{entry.index, entry.entry_term});
    else
      out.apply(entry);
    report_progress();
  }
  return out;
}

error check_index_in_log(log_index index, const survivor& disk) {
  const auto number = std::to_string(index.value);
  if (index < disk.snapshot)
    return make_error(errc::invalid_argument,
                      "entry " + number + " is before the snapshot of " + disk.directory
                        + ", which includes everything up to entry "
                        + std::to_string(disk.snapshot.value)
                        + " and can't be taken apart. Choose that index or a later index, or use a "
                          "directory with an older snapshot, or a backup.");
  if (index > disk.last)
    return make_error(errc::invalid_argument,
                      "the log of " + disk.directory + " ends at entry "
                        + std::to_string(disk.last.value) + ", before entry " + number
                        + ". Choose an index in the log, or use a newer directory.");
  return {};
}

void count_dropped_entries(examined_disk& out, const storage::recovered& disk, log_index to_index) {
  for (const auto& entry : disk.entries) {
    if (entry.index <= to_index)
      continue;
    out.dropped.first = log_index{to_index.value + 1};
    out.dropped.last = entry.index;
    out.dropped.committed += entry.index <= out.summary.commit ? 1U : 0U;
    if (entry.kind == raft::entry_kind::command && kv::is_auth_change(entry.payload))
      ++out.dropped.auth_changes;
    if (entry.kind != raft::entry_kind::membership)
      continue;
    ++out.dropped.membership_changes;
    if (const auto change = base::decode<membership::delta>(entry.payload.view()))
      out.next_id_after_dropped = std::max(out.next_id_after_dropped, change->next_id);
  }
}

void fill_log_summary(survivor& summary, const storage::recovered& disk) {
  summary.current_term = disk.state.current_term;
  summary.floor = disk.lowest.at.index;
  raft::log_position last;
  if (disk.image != nullptr) {
    summary.snapshot = disk.image->last.index;
    last = disk.image->last;
  }
  if (!disk.entries.empty()) {
    const auto& end = disk.entries.back();
    summary.first = disk.entries.front().index;
    if (end.index >= last.index)
      last = {end.index, end.entry_term};
  }
  summary.last = last.index;
  summary.last_term = last.entry_term;
  summary.commit = std::max(summary.snapshot, std::min(disk.state.commit, last.index));
}

std::vector<named_node> to_named_nodes(const std::vector<raft::replica>& replicas,
                                       const membership::nodes_config& nodes) {
  std::vector<named_node> out;
  for (const auto& each : replicas) {
    const auto* row = nodes.find(each.id);
    out.push_back({each.id, row != nullptr ? row->name : "-"});
  }
  return out;
}

void fill_state_summary(survivor& summary, const machine::machine& state) {
  const auto& nodes = state.nodes();
  const auto config = nodes.configuration();
  summary.cluster_name = nodes.identity().name;
  summary.version = nodes.version();
  summary.position = to_string(nodes.position_of(summary.id));
  summary.voters = to_named_nodes(config.voters, nodes);
  summary.outgoing = to_named_nodes(config.outgoing, nodes);
  summary.keys = state.store().size();
  summary.store = state.store().current_revision();
  summary.log_time_ms = state.log_time_ms();
}

/// Returns an error if the state isn't that of the disk's cluster, or is too new for this build.
error check_state_is_readable(const survivor& disk, const membership::nodes_config& nodes) {
  if (nodes.identity().cluster != disk.cluster)
    return make_error(errc::malformed, "the nodes config is of cluster "
                                         + to_string(nodes.identity().cluster)
                                         + ", and the storage of another one.");
  if (nodes.feature_level() > membership::this_build.feature_level)
    return make_error(errc::feature_level_too_low, "the cluster is at feature level "
                                                     + std::to_string(nodes.feature_level())
                                                     + ": use a newer build.");
  return {};
}

/// Returns an error if the disk's own log shows that it must not vote again.
error check_usable_for_recovery(const examined_disk& from) {
  const auto& disk = from.summary;
  const auto& nodes = from.replayed_state->nodes();
  const auto* row = nodes.find(disk.id);
  if (from.dropped.first && disk.id >= nodes.next_id())
    return make_error(errc::invalid_argument,
                      to_string(disk.id) + " joined the cluster after entry "
                        + std::to_string(from.dropped.first.value - 1)
                        + ". Use the directory of an older member, or `recover export`.");
  if (row == nullptr)
    return make_error(errc::node_removed,
                      "by its own log, " + to_string(disk.id) + " was removed from the cluster.");
  if (row->storage != disk.storage)
    return make_error(errc::storage_id_differs,
                      to_string(disk.id) + " registered with another storage.");
  if (row->lost)
    return make_error(
      errc::storage_lost,
      "by its own log, the name of " + to_string(disk.id)
        + " was taken over by a node with an empty disk, so this storage can never vote "
          "again.");
  return {};
}

/// Returns an error if a storage retired for this reason must not be used for recovery. A disk that
/// was rolled back, or left out of an earlier recovery, stays eligible because it may be the best
/// survivor. The operator sees the retirement reason in the reported node name.
error check_usable_for_recovery(errc retirement_reason) {
  const bool is_eligible = retirement_reason == errc::none
                           || retirement_reason == errc::storage_in_use
                           || retirement_reason == errc::foreign_cluster;
  return is_eligible ? error{} : make_error(retirement_reason);
}

} // namespace

examined_disk describe_log(std::string directory, const storage::recovered& disk) {
  examined_disk out;
  auto& about = out.summary;
  about.directory = std::move(directory);
  if (disk.identity) {
    const auto marked = base::parse_marker_name(disk.identity->name);
    out.identity = *disk.identity;
    out.identity.name = marked.node_name;
    about.name = disk.identity->name;
    about.id = disk.identity->id;
    about.storage = disk.identity->storage;
    about.cluster = disk.identity->cluster;
    about.boots = disk.identity->boots;
  }
  about.unusable = disk.damage;
  if (disk.damage.code != errc::none)
    return out;
  out.raft_hard_state = disk.state;
  out.log_floor = disk.lowest;
  fill_log_summary(about, disk);
  if (!disk.identity || !about.id || !about.cluster) {
    about.unusable = make_error(errc::unprovisioned, "this node never belonged to a cluster.");
    return out;
  }
  if (!about.last) {
    about.unusable = make_error(
      errc::invalid_argument,
      "this node has no log, because it wasn't part of consensus: it holds none of the "
      "cluster's data.");
  }
  return out;
}

examined_disk replay_disk(std::string directory, const storage::recovered& disk,
                          const replay_scope& scope) {
  auto out = describe_log(std::move(directory), disk);
  auto& summary = out.summary;
  if (summary.unusable.code == errc::none && scope.to_index)
    summary.unusable = check_index_in_log(*scope.to_index, summary);
  if (summary.unusable.code != errc::none)
    return out;
  auto state = replay_log(disk, scope, summary);
  if (!state) {
    summary.unusable = state.error();
    return out;
  }
  count_dropped_entries(out, disk, state->applied().index);
  fill_state_summary(summary, *state);
  if (const auto index = scope.skips_commands ? summary.snapshot : state->applied().index;
      index != summary.last)
    summary.store_index = index;
  summary.unusable = check_state_is_readable(summary, state->nodes());
  if (summary.unusable.code == errc::none)
    out.replayed_state = std::move(state).value();
  return out;
}

examined_disk examine_disk(std::string directory, const storage::recovered& disk,
                           const replay_scope& scope) {
  auto out = replay_disk(std::move(directory), disk, scope);
  if (!out.replayed_state)
    return out;
  auto& unusable = out.summary.unusable;
  unusable = check_usable_for_recovery(out);
  if (unusable.code == errc::none)
    unusable = check_usable_for_recovery(
      base::parse_marker_name(disk.identity->name).retirement_reason);
  if (unusable.code != errc::none)
    out.replayed_state.reset();
  return out;
}

result<stored_addresses> addresses_on_disk(const storage::recovered& disk) {
  if (disk.damage.code != errc::none)
    return disk.damage;
  stored_addresses out;
  out.has_cluster = disk.identity && disk.identity->id;
  if (!out.has_cluster)
    return out;
  auto nodes = disk.image != nullptr ? machine::read_nodes_config(disk.image->image.view())
                                     : membership::nodes_config{};
  if (!nodes)
    return nodes.error();
  const auto snapshot_index = disk.image != nullptr ? disk.image->last.index : log_index{};
  for (const auto& entry : disk.entries)
    if (entry.kind == raft::entry_kind::membership && entry.index > snapshot_index)
      if (const auto applied = dry_run_membership_entry(entry, *nodes); !applied)
        return applied.error();
  for (const auto& [id, row] : nodes->rows())
    if (id == disk.identity->id)
      out.local = row.address;
    else if (nodes->members().count(id) != 0 || nodes->learners().count(id) != 0)
      out.peers.push_back(row.address);
  return out;
}

} // namespace quorate::recover
