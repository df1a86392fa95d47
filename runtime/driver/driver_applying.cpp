// Applies committed entries to the state machine, within the budget of a step.
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"

#include <exception>
#include <limits>
#include <string>
#include <utility>

namespace quorate::driver {

namespace {

error make_apply_error(log_index index, const std::exception& cause) {
  return make_error(errc::entry_failed,
                    "applying log entry " + std::to_string(index.value) + " failed (" + cause.what()
                      + "). If it fails at every start, give the node more memory, or stop the "
                        "node and run 'quorate recover inspect' on its data directory.");
}

} // namespace

/// Applies the entries that the budget allows, and queues the rest.
void driver::apply_committed(std::vector<raft::entry>& entries) {
  auto& local = *node_.replica;
  for (std::size_t i = 0; i < entries.size() && is_active(); ++i) {
    if (local.has_apply_backlog() || local.apply_budget.is_spent() || local.loader) {
      local.queue_unapplied(std::move(entries[i]));
      continue;
    }
    if (i % machine::machine::prefetch_entries_max == 0)
      local.state.prefetch(entries, i);
    apply(entries[i]);
  }
  if (!entries.empty())
    node_.update_entry_acceptance();
}

/// Continues a partly applied entry, and then applies the queued entries. Reads are served between
/// the two, so that a series of expensive entries doesn't starve them.
void driver::resume_applying() {
  auto& local = *node_.replica;
  if (local.loader)
    return;
  if (local.state.has_partly_applied_entry()) {
    machine::apply_outcome outcome;
    try {
      outcome = local.state.continue_apply(local.apply_budget);
    } catch (const std::exception& cause) {
      return halt(make_apply_error(log_index{local.state.applied().index.value + 1}, cause));
    }
    if (local.state.has_partly_applied_entry())
      return;
    on_applied(outcome);
    serve_confirmed_reads();
  }
  while (local.unapplied_bytes != 0 && !local.state.has_partly_applied_entry()
         && !local.apply_budget.is_spent() && is_active())
    apply(local.take_unapplied());
  if (!is_active())
    return;
  node_.update_entry_acceptance();
  serve_confirmed_reads();
  update_leadership();
  leave_joint_config();
  local.begin_snapshot_if_due(node_.now_ms, node_.space.local_space());
}

void driver::serve_confirmed_reads() {
  if (!node_.replica->is_readable() || !is_active())
    return;
  const auto applied = mutated(mutant::read_before_applied)
                         ? log_index{std::numeric_limits<std::uint64_t>::max()}
                         : node_.replica->state.applied().index;
  constexpr auto batch_size = machine::machine::prefetch_entries_max;
  for (auto due = node_.replica->reads.take_ready(applied, batch_size); !due.empty();
       due = node_.replica->reads.take_ready(applied, batch_size))
    serve_reads(due);
}

void driver::apply(const raft::entry& entry) {
  if (!is_active())
    return;
  auto& local = *node_.replica;
  const auto bytes = raft::approximate_entry_bytes(entry);
  local.snapshots.on_entry_applied(entry.index, bytes);
  archive_.add_log_bytes(bytes);
  const auto auth_revision = local.state.auth_registry().revision();
  try {
    auto outcome = local.state.apply(entry, local.apply_budget);
    if (const auto changed = local.state.auth_registry().revision(); changed != auth_revision)
      outbox_.pending().auth_changes.push_back({entry.index, changed, entry.payload});
    if (!local.state.has_partly_applied_entry())
      on_applied(outcome);
  } catch (const std::exception& cause) {
    halt(make_apply_error(entry.index, cause));
  }
}

void driver::on_applied(machine::apply_outcome& outcome) {
  const auto entry = node_.replica->state.applied();
  enforce_auth_change();
  archive_.on_applied();
  hashes_.on_applied(entry.index);
  if (auto* change = std::get_if<machine::config_changed>(&outcome))
    on_config_changed(*change);
  leases_.on_applied(entry.index, outcome);
  queues_.on_applied(entry);
  disk_writes_.on_applied(entry, outcome);
}

void driver::on_config_changed(const machine::config_changed& change) {
  const auto& nodes = node_.replica->state.nodes();
  node_.replica->update_memory_model();
  outbox_.stats().count(change.applied_transition.event);
  outbox_.pending().membership_transitions.push_back(change.applied_transition);
  if (nodes.version() >= node_.outsider.cluster_view().version) {
    node_.outsider.set_cluster_view(
      membership::make_outsider_view(nodes, node_.marker.id, node_.outsider.cluster_view().leader));
  }
  if (is_established_leader())
    outbox_.pending().controller_inputs.push_back(
      membership::delta_applied{change.change, node_.awake_ms});
  halt_if_disk_lost_or_build_old();
  node_.space.prune_removed_peers(node_.replica->core.active_config());
  if (change.applied_transition.event == lifecycle_event::update)
    for (auto id : change.applied_transition.nodes)
      node_.replica->peer_addresses.erase(id); // The updated row has the newer address.
  for (const auto& m : change.node_moves) {
    if (m.id == node_.marker.id && m.from != m.to)
      // This node's role changed. Contact the leader now to learn whether the log should be
      // dropped.
      node_.outsider.leader_discovery().request_now(node_.now_ms);
    if (m.to == membership::position::removed && node_.leadership)
      node_.leadership->remove_node(m.id);
  }
}

} // namespace quorate::driver
