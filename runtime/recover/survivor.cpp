#include "runtime/recover/survivor.hpp"

#include "quorate/internal/recover.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/retirement.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"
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

/// Does what a node does between entries, so that a replay needs no more memory than the node.
void reclaim_memory(machine::machine& state, const replay_scope& scope) {
  // A pass takes time in proportion to the data, so a large store tolerates more.
  const auto fragmented_bytes_max = std::max(machine::process_allowance_bytes / 4,
                                             state.store().allocated_bytes() / 16);
  constexpr std::size_t keys_per_step = 10'000;
  state.free_compacted_events(SIZE_MAX);
  while (state.store().fragmented_bytes() > fragmented_bytes_max) {
    if (scope.flush_allocator_cache != nullptr)
      scope.flush_allocator_cache();
    state.defragment(base::work_budget{keys_per_step}, true);
    if (scope.on_progress)
      scope.on_progress(state); // This time doesn't count against an entry's limit.
  }
}

/// Records an invalid entry in `summary`.
result<machine::machine> replay_log(const stored_log& log, const replay_scope& scope,
                                    survivor& summary) {
  auto loaded = log.load_snapshot();
  if (!loaded)
    return loaded;
  auto& out = *loaded;
  const auto report_progress = [&] {
    if (scope.on_progress)
      scope.on_progress(out);
  };
  report_progress();
  auto trial = out.nodes();
  const auto apply = [&](const raft::entry& entry) -> result<void> {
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
    reclaim_memory(out, scope);
    return {};
  };
  if (auto replayed = log.for_each_entry(out.applied().index, scope.to_index.value_or(summary.last),
                                         apply);
      !replayed)
    return replayed.error();
  return loaded;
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

result<void> count_dropped_entries(examined_disk& out, const stored_log& log, log_index to_index) {
  return log.for_each_entry(
    to_index, out.summary.last, [&](const raft::entry& entry) -> result<void> {
      out.dropped.first = log_index{to_index.value + 1};
      out.dropped.last = entry.index;
      out.dropped.committed += entry.index <= out.summary.commit ? 1U : 0U;
      if (entry.kind == raft::entry_kind::command && kv::is_auth_change(entry.payload))
        ++out.dropped.auth_changes;
      if (entry.kind != raft::entry_kind::membership)
        return {};
      ++out.dropped.membership_changes;
      if (const auto change = base::decode<membership::delta>(entry.payload.view()))
        out.next_id_after_dropped = std::max(out.next_id_after_dropped, change->next_id);
      return {};
    });
}

void fill_log_summary(survivor& summary, const stored_log& log) {
  const auto& disk = log.loaded();
  summary.current_term = disk.state.current_term;
  summary.floor = disk.lowest.at.index;
  raft::log_position last;
  if (disk.image != nullptr) {
    summary.snapshot = disk.image->last.index;
    last = disk.image->last;
  }
  if (!disk.entries.empty()) {
    const auto& end = disk.entries.back();
    summary.first = log.first_index();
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
                      disk.name + " joined the cluster after entry "
                        + std::to_string(from.dropped.first.value - 1)
                        + ". Use the directory of an older member, or `recover export`.");
  if (row == nullptr)
    return make_error(errc::node_removed, "by its own log, " + disk.name + " (" + to_string(disk.id)
                                            + ") was removed from the cluster.");
  if (row->storage != disk.storage)
    return make_error(errc::storage_id_differs, disk.name + " registered with another storage.");
  if (row->lost)
    return make_error(
      errc::storage_lost,
      "by its own log, the name " + disk.name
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

examined_disk describe_log(std::string directory, const stored_log& log) {
  const auto& disk = log.loaded();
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
  fill_log_summary(about, log);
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

examined_disk replay_disk(std::string directory, const stored_log& log, const replay_scope& scope) {
  auto out = describe_log(std::move(directory), log);
  auto& summary = out.summary;
  if (summary.unusable.code == errc::none && scope.to_index)
    summary.unusable = check_index_in_log(*scope.to_index, summary);
  if (summary.unusable.code != errc::none)
    return out;
  auto state = replay_log(log, scope, summary);
  if (const auto counted = state ? count_dropped_entries(out, log, state->applied().index)
                                 : state.error();
      !counted) {
    summary.unusable = counted.error();
    return out;
  }
  fill_state_summary(summary, *state);
  if (const auto index = scope.skips_commands ? summary.snapshot : state->applied().index;
      index != summary.last)
    summary.store_index = index;
  summary.unusable = check_state_is_readable(summary, state->nodes());
  if (summary.unusable.code == errc::none)
    out.replayed_state = std::move(state).value();
  return out;
}

examined_disk examine_disk(std::string directory, const stored_log& log,
                           const replay_scope& scope) {
  auto out = replay_disk(std::move(directory), log, scope);
  if (!out.replayed_state)
    return out;
  auto& unusable = out.summary.unusable;
  unusable = check_usable_for_recovery(out);
  if (unusable.code == errc::none)
    unusable = check_usable_for_recovery(
      base::parse_marker_name(out.summary.name).retirement_reason);
  if (unusable.code != errc::none)
    out.replayed_state.reset();
  return out;
}

result<stored_addresses> addresses_on_disk(const stored_log& log) {
  const auto& disk = log.loaded();
  if (disk.damage.code != errc::none)
    return disk.damage;
  stored_addresses out;
  out.has_cluster = disk.identity && disk.identity->id;
  if (!out.has_cluster)
    return out;
  const auto state = log.load_snapshot();
  if (!state)
    return state.error();
  auto nodes = state->nodes();
  const auto applied = log.for_each_entry(
    state->applied().index, log_index{UINT64_MAX}, [&](const raft::entry& entry) {
      return entry.kind == raft::entry_kind::membership ? dry_run_membership_entry(entry, nodes)
                                                        : result<void>{};
    });
  if (!applied)
    return applied.error();
  for (const auto& [id, row] : nodes.rows())
    if (id == disk.identity->id)
      out.local = row.address;
    else if (nodes.members().count(id) != 0 || nodes.learners().count(id) != 0)
      out.peers.push_back(row.address);
  return out;
}

} // namespace quorate::recover
