#include "runtime/recover/survivor.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/verdict.hpp"
#include "runtime/kv/commands.hpp"

#include <algorithm>
#include <utility>

namespace quorate::recover {

namespace {

error bad_entry(const raft::entry& entry, const std::string& why) {
  return make_error(errc::malformed,
                    "entry " + std::to_string(entry.index.value) + " can't be applied: " + why);
}

/// Tries a membership entry on a config of its own first, because the machine takes committed
/// entries for granted.
result<void> try_membership(const raft::entry& entry, membership::nodes_config& trial) {
  const auto change = base::decode<membership::delta>(entry.payload.view());
  if (!change)
    return bad_entry(entry, change.error().message);
  if (entry.config == nullptr || *entry.config != change->config)
    return bad_entry(entry, "its configuration isn't that of its change.");
  if (change->feature_level > membership::this_build.feature_level)
    return make_error(errc::feature_level_too_low,
                      "entry " + std::to_string(entry.index.value) + " is of feature level "
                        + std::to_string(change->feature_level)
                        + ": use a build that is as new as the cluster.");
  if (const auto done = trial.apply(*change); !done)
    return bad_entry(entry, done.error().message);
  return {};
}

result<void> try_entry(const raft::entry& entry, membership::nodes_config& trial) {
  switch (entry.kind) {
  case raft::entry_kind::noop:
    return {};
  case raft::entry_kind::command:
    if (const auto command = kv::read_command(entry.payload); !command)
      return bad_entry(entry, command.error().message);
    return {};
  case raft::entry_kind::membership:
    return try_membership(entry, trial);
  }
  return bad_entry(entry, "its kind is unknown.");
}

result<machine::machine> replay(const storage::recovered& disk) {
  machine::machine out;
  if (disk.image != nullptr) {
    auto loaded = machine::machine::load(disk.image->image.view(), disk.image->last);
    if (!loaded)
      return loaded.error();
    out = std::move(loaded).value();
  }
  auto trial = out.nodes();
  for (const auto& each : disk.entries) {
    if (each.index <= out.applied().index)
      continue; // Such entries are kept for late followers, and the image has them already.
    if (const auto fits = try_entry(each, trial); !fits)
      return fits.error();
    out.apply(each);
  }
  return out;
}

void describe_log(survivor& to, const storage::recovered& disk) {
  to.current_term = disk.state.current_term;
  to.floor = disk.lowest.at.index;
  raft::log_position last;
  if (disk.image != nullptr) {
    to.snapshot = disk.image->last.index;
    last = disk.image->last;
  }
  if (!disk.entries.empty()) {
    const auto& end = disk.entries.back();
    to.first = disk.entries.front().index;
    if (end.index >= last.index)
      last = {end.index, end.entry_term};
  }
  to.last = last.index;
  to.last_term = last.entry_term;
  to.commit = std::max(to.snapshot, std::min(disk.state.commit, last.index));
}

std::vector<named_node> named(const std::vector<raft::replica>& whom,
                              const membership::nodes_config& nodes) {
  std::vector<named_node> out;
  for (const auto& each : whom) {
    const auto* row = nodes.find(each.id);
    out.push_back({each.id, row != nullptr ? row->name : "-"});
  }
  return out;
}

void describe_state(survivor& to, const machine::machine& state) {
  const auto& nodes = state.nodes();
  const auto config = nodes.configuration();
  to.cluster_name = nodes.identity().name;
  to.version = nodes.version();
  to.position = to_string(nodes.position_of(to.id));
  to.voters = named(config.voters, nodes);
  to.outgoing = named(config.outgoing, nodes);
  to.keys = state.store().size();
  to.store = state.store().current();
  to.log_time_ms = state.log_time_ms();
}

/// Returns why this disk may not vote for anything again, by its own log; `none`: it may.
error objection_to(const survivor& disk, const membership::nodes_config& nodes) {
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

/// Returns the verdict that others gave this node, if it rules the disk out. A disk that was rolled
/// back, or belongs to a cluster that went on without it, may still be the best that is left: its
/// name shows the verdict.
error objection_to(errc verdict) {
  const bool counts = verdict == errc::none || verdict == errc::storage_in_use
                      || verdict == errc::foreign_cluster;
  return counts ? error{} : make_error(verdict);
}

} // namespace

found examine(std::string directory, const storage::recovered& disk) {
  found out;
  auto& about = out.about;
  errc told = errc::none;
  about.directory = std::move(directory);
  if (disk.identity) {
    const auto marked = base::read_marker_name(disk.identity->name);
    out.identity = *disk.identity;
    out.identity.name = marked.node_name;
    told = marked.retirement_reason;
    about.name = disk.identity->name;
    about.id = disk.identity->id;
    about.storage = disk.identity->storage;
    about.cluster = disk.identity->cluster;
    about.boots = disk.identity->boots;
  }
  about.unusable = disk.damage;
  if (disk.damage.code != errc::none)
    return out;
  out.state = disk.state;
  out.lowest = disk.lowest;
  describe_log(about, disk);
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
  auto state = replay(disk);
  if (!state) {
    about.unusable = state.error();
    return out;
  }
  about.unusable = objection_to(about, state->nodes());
  if (about.unusable.code == errc::none)
    about.unusable = objection_to(told);
  describe_state(about, *state);
  if (about.unusable.code == errc::none)
    out.replayed = std::move(state).value();
  return out;
}

} // namespace quorate::recover
