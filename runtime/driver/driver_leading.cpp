// What a leader does beside consensus.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/membership/added_learners.hpp"
#include "runtime/membership/answers/answers.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/membership/registrations.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

namespace quorate::driver {

namespace {

/// Heartbeats that an outsider may miss before it is called.
constexpr std::uint64_t outsider_missed_heartbeats_max = 3;
/// Nodes without an id that are remembered: others come by themselves.
constexpr std::size_t unregistered_max = 16;

/// A refusal that names this leader, as another node would send it.
error make_leader_hint(node_id leader, const std::string& address) {
  auto out = make_error(errc::not_leader);
  out.leader = leader;
  out.leader_address = address;
  return out;
}

membership::replica_seen to_replica_report(const raft::peer_status& peer, std::uint64_t tick_ms) {
  return {peer.peer.id,   peer.match,     peer.ticks_since_contact * tick_ms,
          peer.contacted, peer.caught_up, peer.snapshot_bytes};
}

void mark_added_learners(std::vector<membership::replica_seen>& replicas,
                         const machine::machine& state) {
  if (state.nodes().learners().empty())
    return;
  const auto stored = state.store().get(membership::added_members_key).value;
  if (!stored)
    return;
  const auto added = membership::added_learners(state.nodes(), stored->view());
  for (auto& replica : replicas)
    replica.awaits_promotion = added.count(replica.id) != 0;
}

} // namespace

/// Leadership begins with the core's election. It is established, and the controller works, from
/// the moment when this node has applied an entry of its own term.
void driver::update_leadership() {
  const auto now = replica_->core.current();
  const bool elected = now.role == raft::role_kind::leader;
  if (outsider_.view().leader != now.leader && !elected)
    fail_confirmed_reads(); // A follower's reads may wait for entries that nobody sends it any
                            // more.
  outsider_.set_leader(now.leader);
  if (leadership_ && (!elected || leadership_->elected_in() != now.current_term))
    end_leadership({now.leader, now.leader ? address_of(now.leader) : ""});
  if (!elected && !mutated(mutant::callers_forgotten) && !mutated(mutant::answers_by_index_alone))
    fail_pending_requests(mutated(mutant::unknown_called_refused) ? errc::no_leader
                                                                  : errc::outcome_unknown,
                          errc::none);
  if (!elected)
    return;
  if (!leadership_) {
    leadership_.emplace(now.current_term, replica_->state.log_time_ms(), now_ms_);
    if (history_waits(false)) // The last leader knew of somebody.
      leadership_->record_watch_activity(now_ms_);
  }
  if (!leads()
      && (replica_->state.applied().entry_term == now.current_term
          || mutated(mutant::change_before_own_term)))
    establish_leadership();
}

void driver::establish_leadership() {
  send_hints_to_unregistered();
  archive_work_->proposed = {};
  if (replica_->state.store().has_archive()) // The last leader has heard a wish.
    archive_work_->wish_heard_ms = now_ms_;
  // What earlier leaders stamped is applied only now.
  leadership_->establish(log_time_ms(), now_ms_);
  const auto away_ms = mutated(mutant::lease_end_outlives_leadership)
                         ? std::min(awake_ms_, now_ms_ - led_ms_)
                         : 0;
  leadership_->leases().begin(lease_now_ms() - away_ms);
  auto table = std::make_shared<const membership::nodes_table>(replica_->state.nodes().table());
  effects_.controller.push_back(membership::leadership_gained{
    leadership_->elected_in(), marker_.id, std::move(table), awake_ms_, log_time_ms()});
}

void driver::end_leadership(membership::leadership_lost reason) {
  if (leads())
    effects_.controller.push_back(std::move(reason));
  if (!leadership_)
    return;
  for (const auto& keeping : leadership_->take_deferred_keep_alives())
    respond(keeping.token, kv::reply{make_error(errc::no_leader)});
  refuse_backlog();
  refuse_polls();
  dispatcher_.reset();
  granted_done_leases_.clear();
  leadership_.reset();
}

std::uint64_t driver::log_time_ms() const {
  if (mutated(mutant::stamps_own_clock))
    return now_ms_;
  const auto applied_ms = replica_->state.log_time_ms();
  return leadership_ ? leadership_->log_time_ms(applied_ms, now_ms_) : applied_ms;
}

/// The leader leaves a committed joint change, also one that an earlier leader has entered.
void driver::leave_joint() {
  if (!leads() || !replica_->state.nodes().joint())
    return;
  const auto now = replica_->core.current();
  const bool settled = now.joint && now.active_config == replica_->state.nodes().version();
  if ((!settled && !mutated(mutant::second_change_in_flight)) || now.transferring)
    return;
  // A refusal is retried with the next observation: leadership is being lost or handed over.
  static_cast<void>(propose_change(membership::make_leave(replica_->state.nodes())));
}

result<raft::log_position> driver::propose_change(membership::delta change) {
  change.log_time_ms = log_time_ms();
  shared_bytes payload{base::encode(change)};
  counters_.count_encoded(payload.size());
  return replica_->core.propose_membership(std::move(change.config), std::move(payload));
}

// -- observations ---------------------------------------------------------------------------------

/// Tells the controller what this leader sees.
void driver::report_to_controller() {
  membership::nodes_seen seen;
  seen.now_ms = awake_ms_;
  seen.last = replica_->core.current().last.index;
  seen.gone = peer_processes_.shut_down_nodes(replica_->state.nodes());
  std::set<node_id> caught_up;
  for (const auto& peer : replica_->core.peers()) {
    if (peer.caught_up)
      caught_up.insert(peer.peer.id);
    if (!peer_processes_.has_shut_down(peer.peer.storage))
      seen.replicas.push_back(to_replica_report(peer, options_.tick_ms));
  }
  mark_added_learners(seen.replicas, replica_->state);
  leadership_->record_report(std::move(caught_up), now_ms_);
  seen.outsiders = leadership_->take_contacts();
  seen.heartbeat_ms = heartbeat_ms();
  effects_.controller.push_back(std::move(seen));
  const auto* own = replica_->state.nodes().find(marker_.id);
  if (own != nullptr
      && membership::is_row_outdated(replica_->state.nodes(), *own, local_node_info()))
    effects_.controller.push_back(local_node_info());
  effects_.controller.push_back(membership::controller_tick{awake_ms_, log_time_ms()});
  leave_joint();
}

/// Whether the learner has caught up since the controller was last told.
void driver::check_learner_caught_up(node_id id) {
  if (leadership_->was_caught_up(id))
    return;
  for (const auto& peer : replica_->core.peers())
    if (peer.peer.id == id && peer.learner && peer.caught_up)
      leadership_->request_early_report();
}

/// Proposes an entry for the question, because older acknowledgements don't show who is alive now.
/// If the disks have no room for it, the end of the log is used instead.
result<membership::log_seen> driver::probe_replication(const ops::health_request& query) {
  const auto now = replica_->core.current();
  membership::log_seen out;
  out.leader_term = now.current_term;
  out.entry = query.entry;
  if (query.leader_term != now.current_term || !query.entry) {
    out.entry = now.last.index;
    if (check_disk_space().code == errc::none) {
      const auto at = replica_->core.propose_noop();
      if (!at)
        return at.error();
      out.entry = at->index;
    }
  }
  out.durable = now.durable;
  for (const auto& peer : replica_->core.peers())
    out.replicas.push_back(to_replica_report(peer, options_.tick_ms));
  return out;
}
// -- other nodes ----------------------------------------------------------------------------------

void driver::on(const std::string& from, membership::register_request& m) {
  if (leads()) {
    effects_.controller.push_back(membership::registration_received{from, std::move(m)});
    return;
  }
  membership::register_reply reply;
  reply.refusal = not_leader();
  if (reply.refusal.leader_address.empty())
    remember_unregistered(from);
  send(from, std::move(reply));
}

void driver::on(const std::string& from, membership::join_request& m) {
  // A voter may have moved that can't campaign, and so says nothing else to those who wait for it.
  if (replica_ != nullptr && m.cluster == marker_.cluster
      && (replica_->addresses.count(m.from.id) != 0
          || raft::has_replica(replica_->core.active_config(), m.from)))
    replica_->addresses[m.from.id] = from;
  if (!leads()) {
    membership::join_reply reply;
    reply.refusal = not_leader();
    reply.to = m.from.id;
    reply.boot = m.boot;
    return send(from, std::move(reply));
  }
  const auto& nodes = replica_->state.nodes();
  const auto* row = nodes.find(m.from.id);
  const auto every_ms = m.has_log ? options_.heartbeat_ms : heartbeat_ms();
  if (m.cluster == marker_.cluster && row != nullptr && row->storage == m.from.storage
      && !peer_processes_.has_shut_down(m.from.storage, m.boot)) {
    const membership::node_news reported{m.from.id,  m.boot, m.address,
                                         m.versions, m.zone, m.client_url};
    if (membership::is_row_outdated(nodes, *row, reported))
      effects_.controller.push_back(reported);
    // A node that still has a log must not be admitted again: it would drop that later, and with it
    // entries that the leader counts on (docs/adr/0003). So it counts as one that doesn't know its
    // record yet.
    const auto known = m.has_log ? config_version{} : m.known;
    leadership_->add_contact({m.from.id, known, m.wants_join, every_ms}, now_ms_);
    const bool has_vacancy = replica_->core.active_config().voters.size()
                             < nodes.policy().target_members;
    if (!m.has_log && m.wants_join && m.known == nodes.version() && has_vacancy)
      leadership_->request_early_report();
  }
  if (m.has_log && mutated(mutant::joins_confirmed_unread))
    return serve(join_confirmation{from, std::move(m)});
  if (m.has_log) {
    const auto token = replica_->reads.next_token();
    if (replica_->core.read_index(token))
      replica_->reads.add(token, join_confirmation{from, std::move(m)});
    return;
  }
  auto reply = membership::make_join_reply(nodes, m, marker_.id);
  if (reply.refusal.code != errc::none)
    counters_.count(reply.refusal.code);
  reply.heartbeat_ms = every_ms;
  send(from, std::move(reply));
}

/// The more nodes there are, the longer is the interval: the leader gets
/// `heartbeats_per_second_max` in all.
std::uint64_t driver::heartbeat_ms() const {
  const auto nodes = replica_->state.nodes().rows().size();
  return std::max(options_.heartbeat_ms, nodes * 1'000 / options_.heartbeats_per_second_max);
}

/// A node without a log asks whom it knows: its seeds, and the members of the newest view. All of
/// them may be gone: it was restarted and had no seed that is still a member, or was away while the
/// members changed. The leader does know where it was, and tells it there whom to ask. That is a
/// hint and nothing more, so it needs no answer, and does no harm if it is late or goes astray.
void driver::send_hints_to_silent_outsiders() {
  const auto every_ms = heartbeat_ms();
  if (!leadership_->take_hints_due(now_ms_, every_ms))
    return;
  membership::join_reply hint;
  hint.refusal = make_leader_hint(marker_.id, options_.address);
  for (const auto* row :
       leadership_->next_silent_outsiders(replica_->state.nodes(), replica_->core.active_config(),
                                          outsider_missed_heartbeats_max * every_ms, now_ms_)) {
    hint.to = row->id;
    send(row->address, hint);
  }
}

/// A node that asked for an id while there was no leader would ask again only after its backoff, so
/// the next leader calls it.
void driver::remember_unregistered(const std::string& address) {
  if (std::find(unregistered_.begin(), unregistered_.end(), address) != unregistered_.end())
    return;
  if (unregistered_.size() >= unregistered_max)
    unregistered_.pop_front();
  unregistered_.push_back(address);
}

/// There is a leader now: a hint like that of `call_silent_outsiders`.
void driver::send_hints_to_unregistered() {
  membership::register_reply hint;
  hint.refusal = make_leader_hint(marker_.id, options_.address);
  for (const auto& address : std::exchange(unregistered_, {}))
    send(address, hint);
}

// -- the controller -------------------------------------------------------------------------------

void driver::on_controller_output(const membership::controller_output& output) {
  if (const auto* change = std::get_if<membership::propose_change>(&output)) {
    propose(*change);
  } else if (const auto* to = std::get_if<membership::hand_over>(&output)) {
    if (leads() && to->leader_term == leadership_->elected_in() && !replica_->core.transfer(to->to))
      counters_.count(errc::no_successor);
  } else if (const auto* intent = std::get_if<membership::intent_answered>(&output)) {
    respond(intent->token, intent->reply);
  } else if (const auto* question = std::get_if<membership::question_answered>(&output)) {
    respond(question->token, question->reply);
  } else if (const auto* node = std::get_if<membership::registration_answered>(&output)) {
    send(node->reply_to, node->reply);
  } else {
    const auto& refusal = std::get<membership::refused>(output);
    counters_.count(refusal.why.code);
    effects_.refusals.push_back(refusal);
  }
}

void driver::propose(const membership::propose_change& proposal) {
  QUORATE_CHECK(proposal.change != nullptr);
  if (!leads() || proposal.leader_term != leadership_->elected_in())
    return; // The controller hears of the lost leadership right behind this.
  error refusal;
  if (proposal.change->base != replica_->state.nodes().version())
    refusal = make_error(errc::base_differs);
  else if (auto at = propose_change(*proposal.change); !at)
    refusal = at.error();
  effects_.controller.push_back(membership::change_proposed{std::move(refusal)});
}

} // namespace quorate::driver
