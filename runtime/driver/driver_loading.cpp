// Loads a node's state from a snapshot: at startup, and after receiving a snapshot from the leader.
//
// A small snapshot is loaded within the step that finds it. While it loads a larger snapshot, the
// node has a replica without keys. It answers heartbeats and stores entries, so that the leader
// doesn't replace it, and it redirects all clients.
#include "runtime/base/codec.hpp"
#include "runtime/base/retirement.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/storage/recovery.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::driver {

namespace {

/// At startup, up to this many pieces of the snapshot and steps of work are handled at once.
constexpr std::size_t startup_steps = 4;

/// Returns the cluster name recorded on disk. The name is read from the snapshot if there is one,
/// otherwise from the first log entry.
std::string stored_cluster_name(const machine::machine& state, const raft::boot_state& log) {
  if (state.nodes().version())
    return state.nodes().identity().name;
  for (const auto* entries : {&log.prefix.retained_entries, &log.entries})
    for (const auto& x : *entries)
      if (x.kind == raft::entry_kind::membership)
        if (const auto change = base::decode<membership::delta>(x.payload.view());
            change && change->identity)
          return change->identity->name;
  return {};
}

result<void> check_cluster_name(const std::string& stored, const options& settings) {
  if (stored.empty() || stored == settings.cluster_name)
    return {};
  return make_error(errc::cluster_name_differs,
                    "this storage belongs to cluster " + stored + ", not to "
                      + settings.cluster_name
                      + ". Start the node with that name, or on empty storage.");
}

/// A restored cluster may start only after probing its seeds, which needs the nodes config.
bool may_be_restored(const raft::boot_state& log, const storage::hard_state& vote) {
  return storage::has_only_initial_snapshot(vote, log.latest_snapshot, log.entries)
         && log.latest_snapshot->config.version == config_version{1};
}

} // namespace

storage::paging_options driver::paging_options(const options& settings) {
  return {static_cast<std::size_t>(settings.log_memory_bytes_min / 2),
          startup_steps * settings.disk_piece_bytes, &auth_replay::may_restrict_access};
}

void driver::restore_from_disk(storage::recovered disk, storage::paged_contents omitted) {
  node_.io.open(omitted.last_file_number, disk.image.get());
  if (disk.damage.code != errc::none) {
    outbox_.pending().writes.clear(); // Leave damaged storage untouched for repair.
    return halt(disk.damage);
  }
  if (node_.marker.name != node_.settings.name) {
    outbox_.pending().writes.clear();
    const auto stored_name = std::exchange(node_.marker.name, node_.settings.name);
    const auto reason = base::parse_marker_name(stored_name).retirement_reason;
    return halt(make_error(
      reason, "before its last restart this node was told: " + std::string{message_of(reason)}
                + " This storage can never vote again: start the node on empty storage."));
  }
  if (!node_.marker.id || (disk.image == nullptr && disk.entries.empty()))
    return;
  raft::boot_state from;
  from.latest_snapshot = disk.image;
  from.entries = std::move(disk.entries);
  from.prefix = std::move(omitted.prefix);
  if (disk.image == nullptr)
    return start_from_state(std::move(from), machine::machine{});
  node_.unstarted_log.emplace(local_node::startup_log{
    std::move(from), {std::move(disk.image), node_.settings, node_.io, omitted.snapshot_head}});
  advance_loading(base::work_budget{startup_steps * node_.settings.loaded_keys_per_step});
  if (!is_active() || !node_.unstarted_log
      || may_be_restored(node_.unstarted_log->log, saved_hard_state_))
    return;
  auto unstarted = std::move(*node_.unstarted_log);
  node_.unstarted_log.reset();
  start_replica(std::move(unstarted.log), machine::machine{}, std::move(unstarted.loader));
}

void driver::start_from_state(raft::boot_state from, machine::machine state) {
  if (auto named = check_cluster_name(stored_cluster_name(state, from), node_.settings); !named) {
    outbox_.pending().writes.clear();
    return halt(named.error());
  }
  if (defer_start_if_restored(from, state))
    return;
  if (state.nodes().version()) // A node without seeds knows only these members.
    node_.outsider.leader_discovery().on_cluster_view(
      membership::make_outsider_view(state.nodes(), node_.marker.id, {}));
  start_replica(std::move(from), std::move(state));
  halt_if_disk_lost_or_build_old();
}

void driver::install_snapshot(std::shared_ptr<const raft::snapshot> image) {
  watches_.finish_scan();
  scans_.fail_all(errc::no_leader);
  proposer_.on_snapshot_installed(image->last.index);
  node_.replica->begin_install(std::move(image), node_.discarded);
  advance_loading(base::work_budget{node_.settings.loaded_keys_per_step});
  if (!is_active() || !is_loading_snapshot())
    return;
  node_.update_entry_acceptance();
  archive_.fail_reads(errc::no_leader);
  watches_.cancel_all(make_error(errc::no_leader, "This node is loading a snapshot."));
}

/// Frees the previous store first, so that the node never holds its data twice.
void driver::advance_loading(base::work_budget budget) {
  node_.discarded.free_some(budget);
  if (!node_.discarded.empty())
    return;
  auto& loader = *node_.snapshot_loader();
  const auto is_complete = loader.advance(budget);
  if (!is_complete && is_complete.error().code == errc::storage_corrupt)
    return halt(
      make_error(errc::storage_corrupt, is_complete.error().message + damaged_storage_advice));
  if (!is_complete)
    return halt(is_complete.error());
  if (!*is_complete)
    return;
  auto state = loader.take_state();
  if (node_.unstarted_log) {
    auto from = std::move(node_.unstarted_log->log);
    node_.unstarted_log.reset();
    return start_from_state(std::move(from), std::move(state));
  }
  auto& local = *node_.replica;
  local.state = std::move(state);
  local.loader.reset();
  local.update_memory_model();
  node_.update_entry_acceptance();
  hashes_.on_state_replaced();
  archive_.restart();
  enforce_auth_change();
  node_.outsider.set_cluster_view(membership::make_outsider_view(
    local.state.nodes(), node_.marker.id, node_.outsider.cluster_view().leader));
  if (auto named = check_cluster_name(local.state.nodes().identity().name, node_.settings); !named)
    return halt(named.error());
  halt_if_disk_lost_or_build_old();
}

/// The text changes only in steps of 10 %, because each change is logged.
error driver::describe_snapshot_wait() const {
  if (const auto* loader = node_.snapshot_loader()) {
    const auto total = std::max<std::uint64_t>(loader->total_bytes(), 1);
    const auto percent = (total - loader->remaining_bytes()) * 10 / total * 10;
    return make_error(errc::overloaded, "The node is loading its snapshot of "
                                          + std::to_string(total)
                                          + " bytes: " + std::to_string(percent) + " % done.");
  }
  if (node_.replica == nullptr)
    return {};
  const auto& local = *node_.replica;
  if (const auto remaining = local.entries_to_replay()) {
    const auto applied = local.state.applied().index;
    const auto done = applied.value
                      - std::min(applied, local.core.current_status().snapshot_index).value;
    return make_error(errc::overloaded, "The node is replaying its log: "
                                          + std::to_string(done * 10 / (done + remaining) * 10)
                                          + " % done.");
  }
  return local.catch_up.refusal().code != errc::none ? local.catch_up.refusal()
                                                     : local.snapshots.failure();
}

} // namespace quorate::driver
