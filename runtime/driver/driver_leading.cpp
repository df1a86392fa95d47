// The leader's membership duties: registrations, heartbeats, and the link to the controller.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/membership/added_learners.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/memory_capacity.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/membership/registrations.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

namespace quorate::driver {

namespace {

/// After a node without a log misses this many heartbeats, the leader sends its own address to that
/// node.
constexpr std::uint64_t outsider_missed_heartbeats_max = 3;
/// Maximum number of remembered nodes that tried to register while there was no leader. Nodes
/// beyond the limit retry after their backoff.
constexpr std::size_t unregistered_addresses_max = 16;

/// Returns a `not_leader` error that points to the given leader.
error make_leader_hint(node_id leader, const std::string& address) {
  auto out = make_error(errc::not_leader);
  out.leader = leader;
  out.leader_address = address;
  return out;
}

membership::replica_seen to_replica_report(const raft::peer_status& peer, const local_node& node) {
  const auto& local = *node.replica;
  membership::replica_seen out{
    peer.peer.id,     peer.match,     peer.ticks_since_contact * local.settings.tick_ms,
    peer.has_replied, peer.caught_up, peer.acked_snapshot_bytes};
  out.condition = local.condition_of_peer(peer.peer.id);
  out.has_full_disk = node.space.is_full(peer.peer.id);
  return out;
}

bool admits_doubling_learner(const membership::delta& change,
                             const membership::nodes_config& nodes) {
  const auto& learners = change.config.learners;
  return std::any_of(learners.begin(), learners.end(), [&](const raft::replica& x) {
    return nodes.learners().count(x.id) == 0 && membership::doubles_memory(nodes, x.id);
  });
}

void mark_learners_awaiting_promotion(std::vector<membership::replica_seen>& replicas,
                                      const machine::machine& state) {
  if (state.nodes().learners().empty())
    return;
  const auto stored = state.store().get(membership::added_members_key).value;
  if (!stored)
    return;
  const auto added = membership::manually_added_learners(state.nodes(), stored->view());
  for (auto& replica : replicas)
    replica.awaits_promotion = added.count(replica.id) != 0;
}

} // namespace

/// Tracks the Raft core's role. Leadership starts with the election, and is established once the
/// node has applied an entry of its own term, at a level that it serves; only then does the
/// controller run.
void driver::update_leadership() {
  const auto now = node_.replica->core.current_status();
  const bool elected = now.role == raft::role_kind::leader;
  if (node_.outsider.cluster_view().leader != now.leader && !elected)
    fail_confirmed_reads(); // The reads may wait for entries that will never arrive.
  node_.outsider.set_leader(now.leader);
  if (node_.leadership && (!elected || node_.leadership->elected_term() != now.current_term))
    end_leadership({now.leader, now.leader ? node_.address_of(now.leader) : ""});
  if (!elected && !mutated(mutant::callers_forgotten) && !mutated(mutant::answers_by_index_alone))
    fail_pending_requests(mutated(mutant::unknown_called_refused) ? errc::no_leader
                                                                  : errc::outcome_unknown,
                          errc::none);
  if (!elected)
    return;
  if (!node_.leadership) {
    node_.leadership.emplace(now.current_term, node_.replica->state.log_time_ms(), node_.now_ms);
    node_.replica->update_memory_model();
    proposer_.on_elected();
    leases_.on_elected();
    procedures_.on_elected();
    housekeeper_.on_elected();
    node_.update_cluster_time();
  }
  if (!is_established_leader() && has_served_level(node_.replica->state.nodes())
      && (node_.has_applied_own_term() || mutated(mutant::change_before_own_term)))
    establish_leadership();
}

void driver::establish_leadership() {
  announce_leader_to_unregistered();
  archive_.on_leadership_established();
  // Restart the clock that timestamps log entries. This must wait until now, when the entries of
  // all earlier leaders have been applied.
  node_.leadership->establish(node_.log_time_ms(), node_.now_ms);
  leases_.on_leadership_established(last_led_ms_);
  // The member whose vote this node has taken may have exited already.
  if (const auto* own = node_.replica->state.nodes().find(node_.marker.id);
      own != nullptr && own->why == lifecycle_event::replace)
    node_.leadership->begin_introductions(node_.now_ms, node_.heartbeat_ms());
  auto table = std::make_shared<const membership::nodes_table>(
    node_.replica->state.nodes().to_table());
  outbox_.pending().controller_inputs.push_back(
    membership::leadership_gained{node_.leadership->elected_term(), node_.marker.id,
                                  std::move(table), node_.awake_ms, node_.log_time_ms()});
}

void driver::end_leadership(membership::leadership_lost reason) {
  if (is_established_leader())
    outbox_.pending().controller_inputs.push_back(std::move(reason));
  if (!node_.leadership)
    return;
  leases_.on_deposed();
  procedures_.on_deposed();
  queues_.on_deposed();
  hashes_.on_deposed();
  node_.wall_clock.on_deposed();
  node_.leadership.reset();
  if (node_.replica != nullptr)
    node_.replica->update_memory_model();
}

/// Proposes leaving a committed joint configuration, even if an earlier leader entered it.
void driver::leave_joint_config() {
  if ((!is_established_leader() && !node_.has_applied_own_term())
      || !node_.replica->state.nodes().is_joint())
    return;
  const auto now = node_.replica->core.current_status();
  const bool settled = now.joint && now.active_config == node_.replica->state.nodes().version();
  if ((!settled && !mutated(mutant::second_change_in_flight)) || now.is_transferring_leadership)
    return;
  // The proposal fails only while leadership is being lost or transferred. A later tick retries
  // it.
  static_cast<void>(
    propose_membership_change(membership::make_leave_joint_delta(node_.replica->state.nodes())));
}

result<raft::log_position> driver::propose_membership_change(membership::delta change) {
  change.log_time_ms = node_.log_time_ms();
  shared_bytes payload{base::encode(change)};
  outbox_.stats().count_bytes_encoded(payload.size());
  return node_.replica->core.propose_membership(std::move(change.config), std::move(payload));
}

// -- reports to the controller --------------------------------------------------------------------

/// Sends the controller the replicas' progress and the outsiders' heartbeats.
void driver::report_to_controller() {
  auto seen = node_.make_shutdown_report(shutdown_.has_value());
  seen.last = node_.replica->core.current_status().last_log_position.index;
  std::set<node_id> caught_up;
  for (const auto& peer : node_.replica->core.peers()) {
    if (peer.caught_up)
      caught_up.insert(peer.peer.id);
    if (!node_.processes.has_shut_down(peer.peer.storage))
      seen.replicas.push_back(to_replica_report(peer, node_));
  }
  mark_learners_awaiting_promotion(seen.replicas, node_.replica->state);
  node_.leadership->record_controller_report(std::move(caught_up), node_.now_ms);
  seen.outsiders = node_.leadership->take_outsider_heartbeats();
  seen.heartbeat_ms = node_.heartbeat_ms();
  seen.doubled_memory_percent = proposer_.doubled_memory_percent(false);
  outbox_.pending().controller_inputs.push_back(std::move(seen));
  const auto* local_row = node_.replica->state.nodes().find(node_.marker.id);
  if (local_row != nullptr
      && membership::is_row_outdated(node_.replica->state.nodes(), *local_row,
                                     node_.own_info(boot_number_)))
    outbox_.pending().controller_inputs.push_back(node_.own_info(boot_number_));
  outbox_.pending().controller_inputs.push_back(
    membership::controller_tick{node_.awake_ms, node_.log_time_ms()});
  leave_joint_config();
}

/// Proposes an empty entry for a health query, because older acknowledgements don't show which
/// replicas are alive now. If the disks are full, the last log entry is used instead.
result<membership::log_seen> driver::probe_replication(const ops::health_request& query) {
  const auto now = node_.replica->core.current_status();
  membership::log_seen out;
  out.leader_term = now.current_term;
  out.entry = query.probe_index;
  if (query.leader_term != now.current_term || !query.probe_index) {
    out.entry = now.last_log_position.index;
    if (node_.check_disk_space().code == errc::none) {
      const auto at = node_.replica->core.propose_noop();
      if (!at)
        return at.error();
      out.entry = at->index;
    }
  }
  out.durable = now.durable_index;
  for (const auto& peer : node_.replica->core.peers())
    out.replicas.push_back(to_replica_report(peer, node_));
  return out;
}
// -- other nodes ----------------------------------------------------------------------------------

void driver::on(const std::string& from, membership::register_request& m) {
  if (is_established_leader()) {
    outbox_.pending().controller_inputs.push_back(
      membership::registration_received{from, std::move(m)});
    return;
  }
  membership::register_reply reply;
  reply.refusal = node_.not_leader();
  if (reply.refusal.leader_address.empty())
    remember_unregistered_node(from);
  send(from, std::move(reply));
}

void driver::on(const std::string& from, membership::join_request& m) {
  // A voter that has a new address and can't campaign sends no Raft messages, so learn the address
  // from its heartbeat.
  if (node_.replica != nullptr && m.cluster == node_.marker.cluster
      && (node_.replica->peer_addresses.count(m.from.id) != 0
          || raft::has_replica(node_.replica->core.active_config(), m.from)))
    node_.replica->peer_addresses[m.from.id] = from;
  if (!is_established_leader()) {
    if (node_.leadership && m.cluster == node_.marker.cluster
        && raft::has_replica(node_.replica->core.active_config(), m.from))
      node_.leadership->gate().record_report(m.from.id, m.versions);
    node_.record_waiting_node(m);
    membership::join_reply reply;
    reply.refusal = node_.not_leader();
    reply.to = m.from.id;
    reply.boot = m.boot;
    return send(from, std::move(reply));
  }
  const auto& nodes = node_.replica->state.nodes();
  const auto* row = nodes.find(m.from.id);
  const auto every_ms = m.has_log ? node_.settings.heartbeat_ms : node_.heartbeat_ms();
  if (m.cluster == node_.marker.cluster && row != nullptr && row->storage == m.from.storage
      && !node_.processes.has_shut_down(m.from.storage, m.boot)) {
    const membership::node_news reported{m.from.id,  m.boot, m.address,
                                         m.versions, m.zone, m.client_url};
    if (membership::is_row_outdated(nodes, *row, reported))
      outbox_.pending().controller_inputs.push_back(reported);
    // A node that still has a log must not be re-admitted: it would drop the log later, including
    // entries that the leader relies on (docs/internals/adr/0003). Reporting config version 0 for
    // the node keeps the controller from admitting it.
    const auto known = m.has_log ? config_version{} : m.known;
    node_.leadership->record_outsider_heartbeat(
      {m.from.id, known, m.wants_join, every_ms, m.has_full_disk}, node_.now_ms);
    const bool has_vacancy = node_.replica->core.active_config().voters.size()
                             < nodes.policy().target_members;
    if (!m.has_log && m.wants_join && m.known == nodes.version() && has_vacancy)
      node_.leadership->request_early_controller_report();
  }
  if (m.has_log && mutated(mutant::joins_confirmed_unread))
    return confirm_join({from, std::move(m)});
  if (m.has_log) {
    // If the read is refused, the node retries with its next heartbeat.
    static_cast<void>(node_.replica->start_read(membership_check{from, std::move(m)}));
    return;
  }
  auto reply = membership::make_join_reply(nodes, m, node_.marker.id);
  if (reply.refusal.code != errc::none)
    outbox_.stats().count(reply.refusal.code);
  reply.heartbeat_ms = every_ms;
  send(from, std::move(reply));
}

/// Replies to the heartbeat of a node that has a log, after the read-index round.
void driver::confirm_join(const membership_check& confirmation) {
  // A pending admission already relies on the node's log: the node may have acknowledged the first
  // entries and crashed before the rest arrived. Don't reply; the node will retry.
  if (raft::has_replica(node_.replica->core.active_config(), confirmation.request.from)
      && node_.replica->state.nodes().role_of(confirmation.request.from.id) == node_role::outsider
      && !mutated(mutant::confirms_against_admission))
    return;
  auto reply = membership::make_join_reply(node_.replica->state.nodes(), confirmation.request,
                                           node_.marker.id);
  reply.confirmed = true;
  reply.leader_term = node_.replica->core.current_status().current_term;
  reply.applied = node_.replica->state.applied();
  send(confirmation.reply_to, std::move(reply));
}

/// Sends the leader's address to nodes without a log whose heartbeats have stopped. Such a node
/// contacts only its seeds and the members that it last knew, all of which may have left the
/// cluster. The hint needs no reply, and is harmless if it is late or misdelivered.
void driver::announce_leader_to_outsiders() {
  const auto& nodes = node_.replica->state.nodes();
  auto recipients = node_.leadership->next_unintroduced_outsiders(nodes);
  if (const auto every_ms = node_.heartbeat_ms();
      node_.leadership->start_leader_hint_round_if_due(node_.now_ms, every_ms))
    for (const auto* row : node_.leadership->next_silent_outsiders(
           nodes, node_.replica->core.active_config(), outsider_missed_heartbeats_max * every_ms,
           node_.now_ms))
      recipients.push_back(row);
  for (const auto* row : recipients) {
    membership::join_reply hint;
    hint.refusal = make_leader_hint(node_.marker.id, node_.settings.address);
    hint.to = row->id;
    send(row->address, std::move(hint));
  }
}

/// Remembers a node that tried to register while there was no leader. If this node becomes the
/// leader, it notifies that node, which can then register without waiting for its backoff.
void driver::remember_unregistered_node(const std::string& address) {
  if (std::find(unregistered_addresses_.begin(), unregistered_addresses_.end(), address)
      != unregistered_addresses_.end())
    return;
  if (unregistered_addresses_.size() >= unregistered_addresses_max)
    unregistered_addresses_.pop_front();
  unregistered_addresses_.push_back(address);
}

/// Announces this node as the leader to the nodes that tried to register while there was no leader.
void driver::announce_leader_to_unregistered() {
  membership::register_reply hint;
  hint.refusal = make_leader_hint(node_.marker.id, node_.settings.address);
  for (const auto& address : std::exchange(unregistered_addresses_, {}))
    send(address, hint);
}

// -- the controller -------------------------------------------------------------------------------

void driver::on_controller_output(const membership::controller_output& output) {
  if (const auto* change = std::get_if<membership::propose_change>(&output)) {
    propose(*change);
  } else if (const auto* to = std::get_if<membership::hand_over>(&output)) {
    if (is_established_leader() && to->leader_term == node_.leadership->elected_term()
        && !node_.replica->core.transfer_leadership(to->to))
      outbox_.stats().count(errc::no_successor);
  } else if (const auto* intent = std::get_if<membership::intent_answered>(&output)) {
    outbox_.respond(intent->token, intent->reply);
  } else if (const auto* question = std::get_if<membership::question_answered>(&output)) {
    outbox_.respond(question->token, question->reply);
  } else if (const auto* node = std::get_if<membership::registration_answered>(&output)) {
    send(node->reply_to, node->reply);
  } else if (const auto* stop = std::get_if<membership::stop_answered>(&output)) {
    if (stop->reply_to == node_.settings.address)
      on(stop->reply_to, stop->reply);
    else
      send(stop->reply_to, stop->reply);
  } else {
    const auto& refusal = std::get<membership::refused>(output);
    outbox_.stats().count(refusal.why.code);
    outbox_.pending().membership_refusals.push_back(refusal);
  }
}

void driver::propose(const membership::propose_change& proposal) {
  QUORATE_CHECK(proposal.change != nullptr);
  if (!is_established_leader() || proposal.leader_term != node_.leadership->elected_term())
    return; // The controller is about to be notified of the lost leadership.
  error refusal;
  if (proposal.change->base != node_.replica->state.nodes().version())
    refusal = make_error(errc::base_differs);
  else if (admits_doubling_learner(*proposal.change, node_.replica->state.nodes())
           && proposer_.doubled_memory_percent(true) >= 100)
    refusal = make_error(errc::memory_full); // The data has grown since the last report.
  else if (auto at = propose_membership_change(*proposal.change); !at)
    refusal = at.error();
  node_.replica->update_memory_model();
  outbox_.pending().controller_inputs.push_back(membership::change_proposed{std::move(refusal)});
}

} // namespace quorate::driver
