#include "runtime/recover/survivor.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/retirement.hpp"
#include "runtime/kv/commands.hpp"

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

result<machine::machine> replay_log(const storage::recovered& disk) {
  machine::machine out;
  if (disk.image != nullptr) {
    auto loaded = machine::machine::load(disk.image->image.view(), disk.image->last);
    if (!loaded)
      return loaded.error();
    out = std::move(loaded).value();
  }
  auto trial = out.nodes();
  for (const auto& entry : disk.entries) {
    if (entry.index <= out.applied().index)
      continue; // Retained for lagging followers; already in the snapshot.
    if (const auto fits = dry_run_entry(entry, trial); !fits)
      return fits.error();
    out.apply(entry);
  }
  return out;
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

/// Returns an error if the disk's own log shows that it must not vote again.
error check_usable_for_recovery(const survivor& disk, const membership::nodes_config& nodes) {
  if (nodes.identity().cluster != disk.cluster)
    return make_error(errc::malformed, "the nodes config is of cluster "
                                         + to_string(nodes.identity().cluster)
                                         + ", and the storage of another one.");
  const auto* row = nodes.find(disk.id);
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
  if (nodes.feature_level() > membership::this_build.feature_level)
    return make_error(errc::feature_level_too_low, "the cluster is at feature level "
                                                     + std::to_string(nodes.feature_level())
                                                     + ": use a newer build.");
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

examined_disk examine_disk(std::string directory, const storage::recovered& disk) {
  examined_disk out;
  auto& about = out.summary;
  errc retirement_reason = errc::none;
  about.directory = std::move(directory);
  if (disk.identity) {
    const auto marked = base::parse_marker_name(disk.identity->name);
    out.identity = *disk.identity;
    out.identity.name = marked.node_name;
    retirement_reason = marked.retirement_reason;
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
    return out;
  }
  auto state = replay_log(disk);
  if (!state) {
    about.unusable = state.error();
    return out;
  }
  about.unusable = check_usable_for_recovery(about, state->nodes());
  if (about.unusable.code == errc::none)
    about.unusable = check_usable_for_recovery(retirement_reason);
  fill_state_summary(about, *state);
  if (about.unusable.code == errc::none)
    out.replayed_state = std::move(state).value();
  return out;
}

} // namespace quorate::recover
