// Runs the Raft core.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Returns whether this is a message that only a leader sends, and only to replicas.
bool is_leader_message(const raft::body& content) {
  return std::holds_alternative<raft::append>(content)
         || std::holds_alternative<raft::heartbeat>(content)
         || std::holds_alternative<raft::install_snapshot>(content);
}

bool is_election_message(const raft::body& content) {
  return std::holds_alternative<raft::pre_vote>(content)
         || std::holds_alternative<raft::pre_vote_reply>(content)
         || std::holds_alternative<raft::vote>(content)
         || std::holds_alternative<raft::vote_reply>(content);
}

/// Maximum number of peer addresses learned from messages; enough for a few configurations.
constexpr std::size_t learned_addresses_max = 64;

/// Returns whether the node's storage was declared lost. Such a node still receives entries until
/// it applies that declaration and halts, but its election messages are ignored.
bool is_storage_lost(const membership::nodes_config& nodes, node_id id) {
  const auto* row = nodes.find(id);
  return row != nullptr && row->lost && !mutated(mutant::lost_storage_votes);
}

/// Returns whether a restarted node is still loading the snapshot that contains its nodes config.
/// Such a node can't know whether its own storage or a candidate's storage was declared lost.
bool awaits_nodes_config(const replica& local) noexcept {
  return local.loader && !local.state.nodes().version() && local.replay_end_index;
}

/// Returns whether a leader may have re-admitted this node after `confirmed` was produced. If so,
/// the leader relies on the node's log, which must not be dropped. A re-admission since the node
/// started shows in leader messages, as a newer config in the same term or as a newer term. A
/// re-admission before the start shows as a newer config in the log, written in the reply's term or
/// later. A newer config from an *earlier* term can never commit, because the replying leader has
/// applied an entry of its own term.
bool may_have_been_readmitted(const local_node& node, const membership::join_reply& confirmed) {
  const auto& core = node.replica->core;
  const auto version = confirmed.current.version;
  if (mutated(mutant::outdated_answer_retires))
    return false;
  if (version < node.floor.version || confirmed.leader_term < node.last_leader_contact.leader_term)
    return true;
  if (confirmed.leader_term == node.last_leader_contact.leader_term
      && version < node.last_leader_contact.highest_config_version)
    return true;
  return version < core.active_config().version
         && core.current_status().last_log_position.entry_term >= confirmed.leader_term;
}

/// Requests an early report to the controller if the learner has caught up since the last report.
void check_learner_caught_up(local_node& node, node_id id) {
  if (node.leadership->was_reported_caught_up(id))
    return;
  for (const auto& peer : node.replica->core.peers())
    if (peer.peer.id == id && peer.learner && peer.caught_up)
      node.leadership->request_early_controller_report();
}

void receive_clock_reading(local_node& node, const raft::envelope& m) {
  if (m.clocks.probe == 0 || m.sender_term < node.replica->core.current_status().current_term)
    return;
  if (is_leader_message(m.content)) {
    node.wall_clock.on_probe(m.from.id, m.clocks);
  } else if (node.leadership) {
    node.wall_clock.on_reply(m.from.id, m.clocks);
    node.update_cluster_time();
  }
}

} // namespace

void driver::start_replica(raft::boot_state from, machine::machine state,
                           std::optional<state_loader> loader) {
  QUORATE_CHECK(node_.replica == nullptr && node_.marker.id);
  from.cluster = node_.marker.cluster;
  from.self = node_.self();
  from.boot = boot_number_;
  from.state = saved_hard_state_;
  from.config_floor = node_.floor;
  from.last_write_sequence = disk_.last_submitted();
  from.last_read_request_id = mutated(mutant::read_requests_count_anew) ? 0
                                                                        : saved_read_request_count_;
  node_.replica = std::make_unique<replica>(node_.settings, std::move(from), std::move(state),
                                            rng_.fork(rng_.next()), node_.now_ms, node_.io);
  if (loader)
    node_.replica->loader.emplace(std::move(*loader));
  node_.update_entry_acceptance();
  hashes_.on_state_replaced();
  archive_.on_log_started();
}

void driver::on(const std::string& from, raft::envelope& m) {
  if (!node_.marker.id || m.cluster != node_.marker.cluster || m.to != node_.self()) {
    outbox_.stats().count_message_dropped();
    // The sender belongs to the old cluster that a forced recovery replaced. Tell the sender, which
    // may have no other way to find out.
    if (base::is_recovered_from(node_.marker.cluster, m.cluster))
      send(from, discover_reply{node_.marker.cluster, node_.settings.cluster_name});
    return;
  }
  if (node_.replica == nullptr) {
    // A leader has admitted this node, so create its log. Ignore messages whose config version is
    // not newer than the one at which the node last dropped its log, and wait until that drop is
    // durable.
    if (!is_leader_message(m.content) || m.config <= node_.floor.version
        || !disk_.is_durable(log_drop_write_sequence_)
        || (node_.settings.versions.kind == node_kind::worker && !mutated(mutant::worker_admitted)))
      return;
    start_replica({}, machine::machine{});
  }
  if (is_election_message(m.content)
      && (is_storage_lost(node_.replica->state.nodes(), m.from.id)
          || awaits_nodes_config(*node_.replica))) {
    outbox_.stats().count_message_dropped();
    return;
  }
  if (is_leader_message(m.content)) {
    node_.last_leader_contact.record_message(m, node_.now_ms);
    node_.replica->disk_speed.set_commit_latency_ms(m.commit_latency_ms);
    if (!mutated(mutant::lagging_replica_serves))
      node_.replica->lag.record_leader_applied(m.leader_applied);
  }
  node_.space.set_peer_space(node_.replica->core.active_config(), m.from, m.state.room);
  node_.replica->record_peer_condition(m);
  receive_clock_reading(node_, m);
  if (m.state.watched)
    housekeeper_.record_watch_activity();
  if (m.is_receiver_diverged && hashes_.accept_result(m)) {
    node_.update_entry_acceptance();
    scans_.fail_all(errc::no_leader);
    archive_.fail_reads(errc::no_leader);
    watches_.cancel_all(make_error(errc::no_leader, "This node's data has diverged."));
  }
  auto& addresses = node_.replica->peer_addresses;
  if (addresses.size() < learned_addresses_max || addresses.count(m.from.id) != 0)
    addresses[m.from.id] = from;
  if (const auto* chunk = std::get_if<raft::install_snapshot>(&m.content))
    node_.replica->catch_up.check_announced_size(*chunk, node_.replica->snapshot_bytes_max());
  const auto sender = m.from.id;
  const bool accepted = std::holds_alternative<raft::append_accepted>(m.content);
  node_.replica->core.step(std::move(m));
  if (accepted && is_established_leader() && !node_.replica->core.active_config().learners.empty())
    check_learner_caught_up(node_, sender);
}

void driver::send_raft_message(raft::envelope m) {
  const auto to = node_.address_of(m.to.id);
  const bool is_to_leader = m.to.id == node_.outsider.cluster_view().leader;
  m.state = {node_.space.local_space(), housekeeper_.take_watched_flag(is_to_leader)};
  if (!mutated(mutant::loading_replica_is_ready))
    node_.replica->add_condition_to(m);
  if (is_leader_message(m.content))
    m.commit_latency_ms = node_.replica->disk_speed.commit_latency_ms();
  if (const auto* beat = std::get_if<raft::heartbeat>(&m.content);
      beat != nullptr && beat->commit < node_.replica->state.applied().index)
    m.leader_applied = node_.replica->state.applied().index;
  m.is_receiver_diverged = hashes_.result_for(m.to);
  m.clocks = is_leader_message(m.content) ? node_.wall_clock.take_probe(m.to.id)
                                          : node_.wall_clock.take_reply(m.to.id);
  send(to, std::move(m));
}

void driver::on_peer_down(const std::string& address) {
  node_.outsider.leader_discovery().on_peer_down(address);
  if (node_.replica == nullptr) {
    if (const auto leader = node_.outsider.cluster_view().leader;
        leader && node_.address_of(leader) == address)
      node_.outsider.on_leader_disconnected();
    return;
  }
  for (const auto& [id, peer_address] : node_.replica->peer_addresses)
    if (peer_address == address)
      node_.replica->core.peer_down(id);
  for (auto id : node_.replica->state.nodes().members())
    if (node_.replica->state.nodes().find(id)->address == address)
      node_.replica->core.peer_down(id);
}

void driver::set_round_clock(std::uint64_t now_us) noexcept {
  if (node_.replica != nullptr)
    node_.replica->core.set_round_clock(now_us);
}

std::optional<std::uint64_t> driver::round_due_us() const noexcept {
  return node_.replica != nullptr && is_online() ? node_.replica->core.round_due_us()
                                                 : std::nullopt;
}

bool driver::is_waiting_for_disk() const noexcept {
  const bool has_halted = !is_active() && halt_reason_is_durable();
  return !disk_.all_durable() && !has_halted;
}

/// Detects disk stalls and counts them for the node's status. The Raft core reacts to stalls on its
/// own.
void driver::check_disk_stall() {
  const auto timeout_ms = raft::disk_stuck_election_timeouts * node_.election_timeout_ms();
  if (disk_.update_stall_state(is_waiting_for_disk(), node_.awake_ms, timeout_ms))
    outbox_.stats().count_disk_stall(disk_.is_stalled());
}

// -- the Raft core's ready state ------------------------------------------------------------------

void driver::process_raft_ready() {
  if (node_.replica != nullptr && node_.replica->has_apply_backlog() && is_active())
    resume_applying();
  if (node_.replica != nullptr && is_active()) {
    auto& local = *node_.replica;
    const auto space = node_.space.local_space();
    for (auto& chunk : local.catch_up.advance())
      send_raft_message(std::move(chunk));
    reads_.send_download_parts();
    outbox_.stats().count_bytes_encoded(local.snapshots.advance(node_.now_ms, space));
    local.begin_snapshot_if_due(node_.now_ms, space); // Also if there is nothing to apply.
    if (const auto replayed = local.replay.advance(local.core, local.unapplied_bytes); !replayed)
      halt(replayed.error());
    node_.update_entry_acceptance();
  }
  while (node_.replica != nullptr && node_.replica->core.has_ready() && is_active()) {
    auto ready = node_.replica->core.take_ready();
    handle_raft_ready(ready);
    update_leadership();
    leave_joint_config();
    node_.replica->begin_snapshot_if_due(node_.now_ms, node_.space.local_space());
  }
  if (auth_.detect_exposed_port())
    halt(exposed_port_error(node_.settings.has_plaintext_port));
  if (!is_active())
    fail_requests_after_halt();
}

bool driver::has_pending_work() const noexcept {
  const auto* loader = node_.snapshot_loader();
  if (watches_.has_work() || !node_.discarded.empty()
      || (loader != nullptr && is_active() && !has_announced_shutdown() && loader->has_work()))
    return true;
  if (!is_online() || node_.replica == nullptr || loader != nullptr)
    return false;
  const auto& local = *node_.replica;
  return procedures_.has_calls_due() || local.snapshots.has_work(node_.now_ms)
         || local.has_apply_backlog() || local.replay.has_work(local.core, local.unapplied_bytes)
         || archive_.has_chunk_to_write() || queues_.has_work() || scans_.has_work()
         || memory_.has_work();
}

void driver::handle_raft_ready(raft::ready& ready) {
  if (ready.snapshot_to_install != nullptr)
    install_snapshot(std::move(ready.snapshot_to_install));
  apply_committed(ready.committed);
  if (node_.settings.consensus.has_paged_disk)
    node_.replica->catch_up.start(ready);
  if (ready.write) {
    disk_.record_submitted(ready.write->sequence);
    outbox_.pending().writes.push_back(std::move(*ready.write));
  }
  for (auto& m : ready.messages)
    send_raft_message(std::move(m));
  for (const auto& read : ready.reads)
    node_.replica->reads.confirm(read.token, read.index);
  for (auto token : ready.failed_reads)
    fail_read(node_.replica->reads.take(token), node_.not_leader());
  serve_confirmed_reads();
  if (ready.snapshot_needed)
    node_.replica->snapshots.request();
}

// -- dropping the log -----------------------------------------------------------------------------

/// Drops the log because the node is no longer a replica. `confirmed` is the proof: a
/// quorum-confirmed reply to a request that this process sent.
void driver::drop_log(const membership::join_reply& confirmed) {
  QUORATE_CHECK(confirmed.confirmed && node_.replica != nullptr);
  if (may_have_been_readmitted(node_, confirmed))
    return;
  process_raft_ready(); // Flush pending writes and messages first.
  if (!is_active())
    return;
  const auto& core = node_.replica->core;
  fail_pending_requests(errc::outcome_unknown, errc::no_leader);
  saved_hard_state_ = core.hard_state();
  if (mutated(mutant::vote_dropped_with_log))
    saved_hard_state_.voted_for = {};
  saved_hard_state_.commit = log_index{};
  saved_read_request_count_ = core.read_requests_sent();
  node_.floor = {confirmed.current.version, confirmed.applied};
  node_.replica->discard_data(node_.discarded);
  node_.replica.reset();
  node_.io.release_files_except({});
  auth_.on_log_dropped();
  archive_.on_log_dropped();
  watches_.cancel_all(node_.redirect_to_staying_member(
    make_error(errc::no_leader, "This node no longer has a log.")));
  auto batch = new_write_batch();
  batch.drop_log = node_.floor;
  batch.state = saved_hard_state_;
  log_drop_write_sequence_ = batch.sequence;
  outbox_.pending().writes.push_back(std::move(batch));
  outbox_.stats().count_raft_log_dropped();
}

} // namespace quorate::driver
