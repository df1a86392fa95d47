// Starts the cluster of a node that was restored from a backup; restoration.hpp makes the decision.
//
// Until the restored cluster starts, the node has no log, so it neither serves requests nor votes.
// The node's first vote for itself durably marks the cluster as started, so later restarts don't
// probe for other clusters.
#include "runtime/base/succession.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/storage/recovery.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Returns the id of the backup that the storage was restored from, or zero if it wasn't restored
/// or its cluster has already had a leader.
std::uint64_t pending_restore_backup_id(const raft::boot_state& log,
                                        const storage::hard_state& vote,
                                        const machine::machine& state) {
  const auto& history = state.nodes().history();
  const bool is_new = storage::has_only_initial_snapshot(vote, log.latest_snapshot, log.entries)
                      && history.size() == 1;
  return is_new ? base::backup_hash_of(history.front().op) : 0;
}

/// Returns the seeds without this node, even if it is listed under another address.
std::vector<std::string> seeds_excluding_self(const options& settings) {
  std::vector<std::string> out;
  const auto is_own = [&settings](const std::string& address) {
    return address == settings.address
           || std::any_of(settings.initial_nodes.begin(), settings.initial_nodes.end(),
                          [&](const membership::initial_node& node) {
                            return node.name == settings.name && node.address == address;
                          });
  };
  for (const auto& seed : settings.seeds)
    if (!is_own(seed))
      out.push_back(seed);
  return out;
}

} // namespace

/// Returns true if the restored cluster must not start now. If the node has to probe its seeds
/// first, `log` and `state` are moved into `restored_cluster_` for the later start.
bool driver::defer_start_if_restored(raft::boot_state& log, machine::machine& state) {
  const auto backup = pending_restore_backup_id(log, saved_hard_state_, state);
  if (backup != 0 && state.auth_registry().enabled() && node_.settings.has_exposed_port) {
    halt(exposed_port_error(node_.settings.has_plaintext_port));
    return true;
  }
  const auto seeds = seeds_excluding_self(node_.settings);
  if (backup == 0 || seeds.empty())
    return false;
  restored_cluster_.emplace(restored_cluster{
    {node_.marker.cluster, backup, seeds, node_.now_ms}, std::move(log), std::move(state)});
  return true;
}

void driver::on_handshake_refused(const std::string& address, const error& reason) {
  if (!restored_cluster_ || !is_online())
    return;
  restored_cluster_->discovery.on_handshake_refused(address, reason);
  advance_restoration();
}

void driver::advance_restoration() {
  if (!restored_cluster_)
    return;
  for (const auto& address : restored_cluster_->discovery.tick(node_.now_ms))
    send(address, discover_request{});
  auto next = restored_cluster_->discovery.decide(node_.now_ms);
  switch (next.action) {
  case restoration::decision::wait:
    return;
  case restoration::decision::start: {
    auto begun = std::move(*restored_cluster_);
    restored_cluster_.reset();
    node_.last_leader_contact.received_ms = node_.now_ms;
    start_replica(std::move(begun.log), std::move(begun.state));
    return halt_if_disk_lost_or_build_old();
  }
  case restoration::decision::join:
    return discard_restore_and_join(next.address);
  case restoration::decision::refuse:
    restored_cluster_.reset();
    halt(std::move(next.reason));
    return fail_requests_after_halt();
  }
}

/// The cluster at `address` was restored from the same backup, so this node discards its data and
/// registers like an empty node.
void driver::discard_restore_and_join(const std::string& address) {
  node_.discarded.add(restored_cluster_->state.discard_data());
  restored_cluster_.reset();
  node_.io.release_files_except({});
  node_.marker.id = {};
  node_.marker.cluster = {};
  saved_hard_state_.commit = {};
  node_.floor = {config_version{1}, {}}; // The only config version of the discarded cluster.
  storage::recovered fresh;
  fresh.identity = node_.marker;
  fresh.state = saved_hard_state_;
  node_.bootstrapper = make_group_bootstrap(fresh);
  auto batch = new_write_batch();
  batch.identity = node_.marker;
  batch.drop_log = node_.floor;
  batch.state = saved_hard_state_;
  identity_write_sequence_ = log_drop_write_sequence_ = batch.sequence; // Send nothing until this
                                                                        // is durable.
  outbox_.pending().writes.push_back(std::move(batch));
  node_.outsider.leader_discovery().on_leader_hint(address, node_.now_ms);
}

} // namespace quorate::driver
