// A node's startup, its main event handlers, and the collection of effects.
#include "runtime/driver/driver.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/retirement.hpp"
#include "runtime/membership/feature_levels.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <variant>

namespace quorate::driver {

namespace {

result<void> validate_options(const options& settings) {
  auto bad = [](const std::string& content) { return make_error(errc::invalid_argument, content); };
  if (settings.name.empty() || settings.name.size() > limits::name_bytes_max)
    return bad("a node name must have 1 to 255 bytes.");
  if (settings.cluster_name.empty() || settings.cluster_name.size() > limits::name_bytes_max)
    return bad("a cluster name must have 1 to 255 bytes.");
  if (settings.address.empty() || settings.address.size() > limits::name_bytes_max)
    return bad("a node address must have 1 to 255 bytes.");
  if (settings.tick_ms == 0 || settings.heartbeat_ms == 0 || settings.join_backoff_ms_min == 0
      || settings.controller_report_interval_ms == 0)
    return bad("intervals are at least 1 ms.");
  if (settings.heartbeats_per_second_max == 0)
    return bad("heartbeats_per_second_max is at least 1.");
  if (settings.consensus.election_ticks < 3 || settings.consensus.heartbeat_ticks == 0
      || settings.consensus.heartbeat_ticks >= settings.consensus.election_ticks)
    return bad("election_ticks is at least 3, and more than heartbeat_ticks.");
  if (settings.snapshot_entries == 0 || settings.snapshot_step_bytes == 0)
    return bad("snapshot_entries and snapshot_step_bytes are at least 1.");
  if (settings.keys_per_loop_iteration == 0 || settings.archive.chunk_bytes == 0)
    return bad("keys_per_iteration and the bytes of a chunk are at least 1.");
  return {};
}

} // namespace

result<std::unique_ptr<driver>> driver::start(options settings, storage::recovered disk,
                                              base::random rng, std::uint64_t now_ms,
                                              kv::archive_contents archive,
                                              storage::paged_contents omitted) {
  if (auto valid = validate_options(settings); !valid)
    return valid.error();
  const auto owner = disk.identity ? base::parse_marker_name(disk.identity->name)
                                   : base::parsed_marker_name{};
  if (disk.identity && disk.identity->name != settings.name && owner.node_name != settings.name)
    return make_error(errc::storage_id_differs,
                      "this storage belongs to node " + disk.identity->name + ", not to "
                        + settings.name + ". Start that node here, or use empty storage.");
  if (settings.versions.kind == node_kind::worker
      && (disk.image != nullptr || !disk.entries.empty()))
    return make_error(
      errc::invalid_argument,
      "this node is a member or learner, so it can't start as a worker. Start it as "
      "a server and remove it, then start the worker on empty storage.");
  std::unique_ptr<driver> out{new driver(std::move(settings), disk, rng, now_ms)};
  out->archive_.open(std::move(archive));
  out->restore_from_disk(std::move(disk), std::move(omitted));
  return result<std::unique_ptr<driver>>{std::move(out)};
}

driver::driver(options settings, const storage::recovered& disk, base::random rng,
               std::uint64_t now_ms)
  : node_(std::move(settings), rng, now_ms),
    rng_(rng),
    saved_hard_state_(disk.state),
    last_seed_probe_ms_(now_ms) {
  node_.floor = disk.lowest;
  if (disk.identity) {
    node_.marker = *disk.identity;
  } else {
    node_.marker.name = node_.settings.name;
    node_.marker.storage = {rng_.next(), rng_.next() | 1};
  }
  if (node_.marker.boots == 0 || !mutated(mutant::boot_number_reused))
    ++node_.marker.boots;
  boot_number_.counter = node_.marker.boots;
  boot_number_.nonce = rng_.next() | 1;
  node_.bootstrapper = make_group_bootstrap(disk);
  write_identity();
}

/// Halts the node if the applied nodes config marks this node's storage as lost, or if the
/// cluster's feature level is too high for this build.
void driver::halt_if_disk_lost_or_build_old() {
  const auto& nodes = node_.replica->state.nodes();
  const auto* row = nodes.find(node_.marker.id);
  if (row == nullptr)
    return;
  if (row->lost && !mutated(mutant::lost_storage_votes))
    return halt_permanently(
      make_error(errc::storage_lost,
                 "another node with an empty disk has taken over the name " + row->name
                   + ", so this storage can never vote again. Start on empty storage to rejoin."));
  const auto level = nodes.feature_level();
  if (nodes.role_of(node_.marker.id) != node_role::outsider
      && level > node_.settings.versions.feature_level)
    halt(membership::level_too_low_error(level, node_.settings.versions.feature_level));
}

// -- events ---------------------------------------------------------------------------------------

void driver::tick(std::uint64_t now_ms) {
  QUORATE_CHECK(now_ms >= node_.now_ms, "now", now_ms, "before", node_.now_ms);
  constexpr std::uint64_t late_ticks_max = 2; // A longer gap means that the process was paused.
  const auto late_ms = late_ticks_max * node_.settings.tick_ms;
  node_.awake_ms += std::min(now_ms - node_.now_ms,
                             late_ms
                               + (is_only_waiting_for_disk() ? node_.election_timeout_ms() : 0));
  const bool was_paused = now_ms - node_.now_ms > late_ms;
  node_.now_ms = now_ms;
  node_.wall_clock.tick(now_ms);
  node_.update_cluster_time();
  check_disk_stall();
  if (auto* loader = node_.snapshot_loader())
    loader->tick();
  if (!is_online())
    return;
  if (was_paused)
    leases_.on_process_resumed();
  if (solo_bootstrap_ && !solo_bootstrap_->is_writing_first_entry()) {
    if (solo_bootstrap_->has_discovery_timed_out(node_.now_ms))
      write_first_log_entry();
    else
      probe_seeds();
  }
  if (node_.replica != nullptr) {
    node_.replica->tick(node_.now_ms, node_.space.local_space());
    const auto log = node_.replica->core.current_status();
    if (log.role == raft::role_kind::leader)
      last_led_ms_ = now_ms;
    node_.replica->disk_speed.tick(disk_, log);
    if (!node_.can_serve()) { // Another node can serve these clients sooner.
      fail_confirmed_reads();
      if (node_.replica->is_behind())
        watches_.cancel_all(node_.not_leader());
    }
  }
  if (node_.replica != nullptr && !is_loading_snapshot()) {
    watches_.tick(now_ms - std::max(last_led_ms_, node_.last_leader_contact.received_ms));
    memory_.tick();
    procedures_.announce_procedures();
    archive_.tick();
    hashes_.tick();
  }
  advance_restoration();
  node_.bootstrapper.tick(node_.now_ms);
  advance_group_bootstrap();
  contact_leader();
  if (boot_number_.counter > 1 && has_joined())
    for (const auto& address : node_.take_followers_to_greet())
      send(address, node_.make_heartbeat(boot_number_));
  if (is_established_leader()) {
    node_.leadership->tick();
    procedures_.discard_applied_writes();
    if (node_.leadership->is_controller_report_due(node_.now_ms,
                                                   node_.settings.controller_report_interval_ms))
      report_to_controller();
    announce_leader_to_outsiders();
    transfer_leader_if_disk_full();
    // The core itself hands over after a stall.
    if (!disk_.is_stalled() && node_.replica->disk_speed.take_transfer_attempt())
      transfer_leadership(node_.successors(true));
    probe_for_other_clusters();
    if (hashes_.is_transfer_due())
      transfer_leadership(hashes_.start_transfer(node_.successors(false)));
  } else if (node_.leadership) {
    leave_joint_config();
    if (auto raise = node_.tick_level_gate()) // The next tick repeats a proposal that fails.
      static_cast<void>(propose_membership_change(std::move(*raise)));
  }
  reply_to_join_waiters();
}

void driver::receive(node_mail incoming) {
  if (!is_online() || auth_.reject_if_exposed(incoming) || !validate_message_sender(incoming))
    return;
  std::visit([&](auto& m) { on(incoming.from, m); }, incoming.message);
  if (!is_active())
    fail_requests_after_halt(); // The message may have halted this node.
  // Report to the controller immediately if a node has become ready for its next transition,
  // instead of waiting for the periodic report.
  if (is_established_leader() && node_.leadership->consume_early_report_request())
    report_to_controller();
  reply_to_join_waiters();
}

void driver::on_persisted(const storage::persisted& done) {
  if (done.failure.code != errc::none) {
    halt_reason_unwritten_ = false; // A failed disk can't store the halt reason.
    halt_reason_write_sequence_ = {};
    halt(done.failure);
    return fail_requests_after_halt();
  }
  outbox_.stats().count_disk_sync(done.sync_us);
  disk_.on_persisted(done);
  check_disk_stall();
  if (bootstrap_write_sequence_ && disk_.is_durable(bootstrap_write_sequence_)) {
    if (is_active())
      on_bootstrap_write_durable();
  } else if (solo_bootstrap_ && solo_bootstrap_->is_writing_first_entry()
             && disk_.is_durable(solo_bootstrap_->write_sequence())) {
    on_first_entry_durable();
  } else if (node_.replica != nullptr && is_active()) {
    node_.replica->core.persisted(done.sequence);
  }
  if (node_.replica == nullptr && is_online()) { // The node may have been waiting for this write.
    advance_restoration();
    node_.bootstrapper.tick(node_.now_ms);
    advance_group_bootstrap();
    contact_leader();
  }
  reply_to_join_waiters();
}

// -- effects --------------------------------------------------------------------------------------

bool driver::has_effects() const noexcept {
  return !outbox_.empty() || halt_reason_unwritten_ || (shutdown_ && !has_announced_shutdown())
         || has_pending_work() || archive_.has_disk_requests() || node_.io.has_work()
         || (is_online() && node_.replica != nullptr
             && (node_.replica->core.has_ready()
                 || (archive_.is_fetching() && !is_loading_snapshot())));
}

effects driver::take_effects() {
  if (node_.replica != nullptr)
    node_.replica->apply_budget = base::work_budget{node_.settings.keys_per_loop_iteration};
  if (is_active() && !has_announced_shutdown() && is_loading_snapshot()) {
    advance_loading(base::work_budget{node_.settings.loaded_keys_per_step});
    if (!is_active())
      fail_requests_after_halt();
  } else if (base::work_budget budget{node_.settings.loaded_keys_per_step};
             !node_.discarded.empty()) {
    node_.discarded.free_some(budget);
  }
  if (is_online()) {
    memory_.advance();
    housekeeper_.propose();
    process_raft_ready();
    if (procedures_.resume_calls())
      process_raft_ready();
    if (queues_.dispatch())
      process_raft_ready();
  }
  advance_shutdown();
  fail_timed_out_leader_transfer();
  write_halt_reason();
  reply_to_join_waiters();
  watches_.collect_updates(outbox_.pending().watch_updates);
  if (is_online() && node_.replica != nullptr && !is_loading_snapshot())
    archive_.advance();
  scans_.resume();
  outbox_.pending().archive_requests = archive_.take_disk_requests();
  outbox_.pending().io_requests = node_.io.take_requests();
  return outbox_.take();
}

std::uint64_t driver::next_tick_due_ms() const noexcept {
  constexpr auto never = std::numeric_limits<std::uint64_t>::max();
  if (shutdown_)
    return stopped() ? never : 0;
  if ((is_online() && node_.replica != nullptr) || (is_active() && is_loading_snapshot()))
    return 0;
  const auto disk_ms = is_only_waiting_for_disk() ? node_.now_ms + node_.election_timeout_ms()
                                                  : never;
  if (!is_online())
    return disk_ms;
  const auto due_ms = solo_bootstrap_     ? node_.now_ms + node_.settings.tick_ms
                      : restored_cluster_ ? restored_cluster_->discovery.due_ms()
                                          : node_.outsider.leader_discovery().next_request_ms();
  return std::max<std::uint64_t>(std::min({due_ms, node_.bootstrapper.next_tick_ms(), disk_ms}), 1);
}

/// Returns whether the node has nothing to do but wait for a disk write. Such a node needs ticks
/// only to detect a disk stall, so it is ticked rarely. When ten thousand nodes start together,
/// most wait for their disks, and regular ticks would use all the CPU.
bool driver::is_only_waiting_for_disk() const noexcept {
  return is_waiting_for_disk() && !shutdown_ && !(is_online() && node_.replica != nullptr);
}

// -- the driver's writes and messages -------------------------------------------------------------

storage::write_batch driver::new_write_batch() {
  storage::write_batch batch;
  batch.sequence = disk_.allocate_sequence();
  return batch;
}

void driver::write_identity() {
  auto batch = new_write_batch();
  batch.identity = node_.marker;
  identity_write_sequence_ = batch.sequence;
  outbox_.pending().writes.push_back(std::move(batch));
}

/// A node sends nothing before its id and its boot number are durable.
bool driver::is_online() const noexcept {
  const bool known = disk_.is_durable(identity_write_sequence_)
                     || mutated(mutant::speaks_before_durable);
  return known && is_active() && !has_announced_shutdown() && !node_.unstarted_log;
}

/// A node that has halted or announced its shutdown sends nothing, not even the controller's
/// replies.
void driver::send(const std::string& to, node_message message) {
  if (is_active() && !has_announced_shutdown())
    outbox_.send(to, std::move(message));
}

// -- sender validation ----------------------------------------------------------------------------

/// Returns whether to process the message. If another process already uses the sender's storage,
/// the sender gets `storage_in_use`.
bool driver::validate_message_sender(const node_mail& incoming) {
  const auto* nodes = node_.replica != nullptr ? &node_.replica->state.nodes() : nullptr;
  if (is_impersonating(incoming, node_.marker.cluster, nodes, node_.outsider.cluster_view())) {
    outbox_.stats().count(errc::untrusted_peer);
    return false;
  }
  constexpr std::uint64_t missed_heartbeats_max = 3;
  const auto every_ms = is_established_leader() ? node_.heartbeat_ms()
                                                : node_.settings.heartbeat_ms;
  const auto silence_ms = std::max(node_.election_timeout_ms(), missed_heartbeats_max * every_ms);
  const auto other = node_.processes.check_sender(
    incoming, {node_.marker, boot_number_, node_.settings.address, is_established_leader(),
               node_.now_ms, silence_ms});
  if (!other)
    return true;
  outbox_.stats().count(errc::storage_in_use);
  send(incoming.from, *other);
  return false;
}

/// Handles a peer's report that another process uses this node's storage. If that process has the
/// same or a higher boot counter, the disk was cloned or rolled back, and this node halts. A lower
/// counter may stem from a delayed message of this node's previous process, so the report is only
/// counted. A clone that started later therefore keeps running, but peers refuse it while the
/// original runs.
void driver::on(const std::string&, storage_in_use& m) {
  if (m.storage != node_.marker.storage || !(m.to == boot_number_) || m.other == boot_number_
      || mutated(mutant::copies_go_on))
    return;
  outbox_.stats().count(errc::storage_in_use);
  if (m.other.counter < boot_number_.counter)
    return;
  halt_permanently(make_error(
    errc::storage_in_use,
    "boot " + std::to_string(m.other.counter) + " of this node's storage is running at "
      + m.other_address + ", and this is boot " + std::to_string(m.to.counter)
      + ": two processes run on copies of one disk, or this disk was rolled back. Start this "
        "node on empty storage."));
}

} // namespace quorate::driver
