// Runs the Raft core and applies committed entries to the state machine.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <limits>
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
constexpr std::size_t addresses_max = 64;

/// Returns whether the node's storage was declared lost. Such a node still receives entries until
/// it applies that declaration and halts, but its election messages are ignored.
bool is_lost(const membership::nodes_config& nodes, node_id id) {
  const auto* row = nodes.find(id);
  return row != nullptr && row->lost && !mutated(mutant::lost_storage_votes);
}

} // namespace

void driver::start_replica(raft::boot_state from, machine::machine state) {
  QUORATE_CHECK(replica_ == nullptr && marker_.id);
  from.cluster = marker_.cluster;
  from.self = self();
  from.boot = boot_;
  from.state = saved_hard_state_;
  from.config_floor = floor_;
  from.last_sequence = writes_.newest();
  from.read_requests = mutated(mutant::read_requests_count_anew) ? 0 : saved_read_requests_;
  replica_ = std::make_unique<replica>(options_, std::move(from), std::move(state),
                                       rng_.fork(rng_.next()), now_ms_);
  report_disk_space_to_core();
  archive_work_.emplace(kv::chunk_search{archive_, marker_.cluster, election_timeout_ms()});
  begin_archive();
}

void driver::on(const std::string& from, raft::envelope& m) {
  if (!marker_.id || m.cluster != marker_.cluster || m.to != self()) {
    counters_.count_message_dropped();
    if (base::is_recovered_from(marker_.cluster, m.cluster)) // The sender may know no other node.
      send(from, discover_reply{marker_.cluster, options_.cluster_name});
    return;
  }
  if (replica_ == nullptr) {
    // A leader has admitted this node, so its log starts here. Ignore messages from configurations
    // up to the last dismissal, and wait until a pending drop of the log is durable.
    if (!is_leader_message(m.content) || m.config <= floor_.version
        || !writes_.is_durable(drop_sequence_)
        || (options_.versions.kind == node_kind::worker && !mutated(mutant::worker_admitted)))
      return;
    start_replica({}, machine::machine{});
  }
  if (is_election_message(m.content) && is_lost(replica_->state.nodes(), m.from.id)) {
    counters_.count_message_dropped();
    return;
  }
  if (is_leader_message(m.content))
    last_leader_contact_.add(m, now_ms_);
  space_.set_peer(replica_->core.active_config(), m.from, m.state.room);
  if (m.state.watched && leadership_)
    leadership_->record_watch_activity(now_ms_);
  auto& addresses = replica_->addresses;
  if (addresses.size() < addresses_max || addresses.count(m.from.id) != 0)
    addresses[m.from.id] = from;
  const auto sender = m.from.id;
  const bool accepted = std::holds_alternative<raft::append_accepted>(m.content);
  replica_->core.step(std::move(m));
  if (accepted && leads() && !replica_->core.active_config().learners.empty())
    check_learner_caught_up(sender);
}

void driver::send_raft(raft::envelope m) {
  const auto to = address_of(m.to.id);
  m.state = {space_.local(), has_history() && reports_watches_to(m.to.id)};
  send(to, std::move(m));
}

std::string driver::address_of(node_id id) const {
  if (replica_ != nullptr) {
    if (auto heard = replica_->addresses.find(id); heard != replica_->addresses.end())
      return heard->second;
    if (const auto* row = replica_->state.nodes().find(id))
      return row->address;
  }
  if (const auto* row = outsider_.find_member(id))
    return row->address;
  // Until the first entry is applied, only the bootstrap state knows the members.
  if (const auto& first = group_bootstrap_.accepted())
    for (const auto& row : first->members())
      if (row.id == id)
        return row.address;
  return {};
}

void driver::peer_down(const std::string& address) {
  if (replica_ == nullptr) {
    if (const auto leader = outsider_.view().leader; leader && address_of(leader) == address)
      outsider_.on_leader_disconnected();
    return;
  }
  for (const auto& [id, peer_address] : replica_->addresses)
    if (peer_address == address)
      replica_->core.peer_down(id);
  for (auto id : replica_->state.nodes().members())
    if (replica_->state.nodes().find(id)->address == address)
      replica_->core.peer_down(id);
}

bool driver::is_waiting_for_disk() const noexcept {
  const bool has_halted = !is_active() && halt_reason_is_durable();
  return !writes_.all_durable() && !has_halted;
}

/// Counts disk stalls for the node's status. The Raft core handles their effect on consensus.
void driver::check_disk_stall() {
  const auto timeout_ms = raft::disk_stuck_timeouts * election_timeout_ms();
  if (writes_.update_stall_state(is_waiting_for_disk(), awake_ms_, timeout_ms))
    counters_.count_disk_stall(writes_.is_stalled());
  // A stalled follower can't apply the entries that its reads wait for, so redirect them to the
  // leader.
  if (writes_.is_stalled() && replica_ != nullptr
      && replica_->core.current().role != raft::role_kind::leader)
    fail_confirmed_reads();
}

// -- the Raft core's ready state ------------------------------------------------------------------

void driver::process_ready() {
  if (replica_ != nullptr) {
    if (replica_->state.is_applying() && is_active())
      resume_applying();
    counters_.count_encoded(replica_->continue_snapshot(now_ms_));
    // Start the snapshot even if there is nothing to apply.
    if (replica_->download.needs_new_snapshot())
      replica_->begin_snapshot_if_due(now_ms_);
  }
  while (replica_ != nullptr && replica_->core.has_ready() && is_active()) {
    auto ready = replica_->core.take_ready();
    handle_ready(ready);
    update_leadership();
    leave_joint();
    replica_->begin_snapshot_if_due(now_ms_);
  }
  halt_if_exposed();
  if (!is_active())
    fail_all_after_halt();
}

bool driver::has_pending_work() const noexcept {
  return watches_.has_work() || has_calls_due()
         || (is_online() && replica_ != nullptr
             && (replica_->snapshot_step(now_ms_) != 0 || replica_->state.is_applying()
                 || has_chunk_to_cut()
                 || (dispatcher_ != nullptr && dispatcher_->has_work(replica_->state.store()))));
}

void driver::handle_ready(raft::ready& ready) {
  if (ready.install != nullptr)
    install_snapshot(*ready.install);
  for (std::size_t i = 0; i < ready.committed.size() && is_active(); ++i) {
    if (replica_->state.is_applying()) {
      replica_->unapplied.push_back(std::move(ready.committed[i]));
      continue;
    }
    if (i % machine::machine::prefetch_entries_max == 0)
      replica_->state.prefetch(ready.committed, i);
    apply(ready.committed[i]);
  }
  if (ready.write) {
    writes_.add(ready.write->sequence);
    effects_.writes.push_back(std::move(*ready.write));
  }
  for (auto& m : ready.messages)
    send_raft(std::move(m));
  for (const auto& read : ready.reads)
    replica_->reads.confirm(read.token, read.index);
  for (auto token : ready.failed_reads)
    fail(replica_->reads.take(token), not_leader());
  serve_confirmed_reads();
  replica_->snapshot_wanted |= ready.snapshot_needed;
}

void driver::serve_confirmed_reads() {
  if (replica_->state.is_applying())
    return;
  const auto applied = mutated(mutant::read_before_applied)
                         ? log_index{std::numeric_limits<std::uint64_t>::max()}
                         : replica_->state.applied().index;
  constexpr auto batch_size = machine::machine::prefetch_entries_max;
  for (auto due = replica_->reads.take_ready(applied, batch_size); !due.empty();
       due = replica_->reads.take_ready(applied, batch_size))
    serve(due);
}

/// Continues a large deletion. When it completes, applies the entries and serves the reads that
/// waited for it.
void driver::resume_applying() {
  auto& state = replica_->state;
  auto outcome = state.resume(options_.keys_per_iteration);
  if (state.is_applying())
    return;
  on_applied(outcome);
  for (auto& waiting = replica_->unapplied; !waiting.empty() && !state.is_applying() && is_active();
       waiting.pop_front())
    apply(waiting.front());
  serve_confirmed_reads();
  update_leadership();
  leave_joint();
}

void driver::install_snapshot(const raft::snapshot& image) {
  while (watches_.is_scanning())
    watches_.scan(replica_->state.store());
  if (auto installed = replica_->install(image); !installed)
    return halt(installed.error());
  begin_archive();
  follow_rights();
  outsider_.set_view(
    membership::make_view(replica_->state.nodes(), marker_.id, outsider_.view().leader));
  halt_if_excluded();
  // The snapshot covers these locally proposed writes, so their outcome is unknown.
  for (auto it = replica_->writes.begin();
       it != replica_->writes.end() && it->first <= image.last.index;
       it = replica_->writes.erase(it))
    respond(it->second.token, kv::reply{make_error(errc::outcome_unknown)});
}

void driver::apply(const raft::entry& entry) {
  if (!is_active())
    return;
  const auto bytes = raft::cost_of(entry);
  replica_->log_bytes += bytes;
  replica_->tail.add(entry.index, bytes);
  archive_work_->log_bytes += bytes;
  const auto auth_revision = replica_->state.auth_registry().revision();
  auto outcome = replica_->state.apply(entry, options_.keys_per_iteration);
  if (const auto changed = replica_->state.auth_registry().revision(); changed != auth_revision)
    effects_.auth_changes.push_back({entry.index, changed, entry.payload});
  if (!replica_->state.is_applying())
    on_applied(outcome);
}

void driver::on_applied(machine::outcome& outcome) {
  const auto entry = replica_->state.applied();
  follow_rights();
  if (replica_->state.store().has_archive() != archive_work_->store_has_archive)
    begin_archive();
  if (auto* change = std::get_if<machine::config_changed>(&outcome))
    on_config_changed(*change);
  if (const auto* granted = std::get_if<kv::change_result>(&outcome);
      granted != nullptr && granted->ttl_ms != 0 && leads())
    leadership_->leases().extend(granted->lease, granted->ttl_ms, awake_ms_);
  serve_late_keep_alives(entry.index);
  if (dispatcher_ != nullptr && entry.entry_term == leadership_->elected_in())
    update_dispatcher(entry.index);
  auto waiting = replica_->writes.find(entry.index);
  if (waiting == replica_->writes.end())
    return;
  const auto pending = waiting->second;
  replica_->writes.erase(waiting);
  // Another leader's entry took this index, so the proposed write can never commit.
  if (pending.entry_term != entry.entry_term && !mutated(mutant::answers_by_index_alone))
    respond(pending.token, kv::reply{not_leader()});
  else if (auto* opened = std::get_if<kv::session_opened>(&outcome))
    respond(pending.token, kv::reply{*opened});
  else if (auto* written = std::get_if<kv::write_result>(&outcome))
    respond(pending.token, kv::reply{std::move(*written)});
  else if (auto* changed = std::get_if<kv::change_result>(&outcome))
    respond(pending.token, kv::store_reply{std::move(*changed)});
  else if (auto* called = std::get_if<kv::procedure_reply>(&outcome);
           called != nullptr || std::holds_alternative<machine::procedure_outdated>(outcome))
    finish_call(pending.token, entry.index, called);
  else
    QUORATE_CHECK(false, "index", entry.index.value);
}

void driver::on_config_changed(const machine::config_changed& change) {
  const auto& nodes = replica_->state.nodes();
  counters_.count(change.done.event);
  effects_.transitions.push_back(change.done);
  if (nodes.version() >= outsider_.view().version) {
    outsider_.set_view(membership::make_view(nodes, marker_.id, outsider_.view().leader));
    outsider_.search().on_view(outsider_.view());
  }
  if (leads())
    effects_.controller.push_back(membership::delta_applied{change.change, awake_ms_});
  halt_if_excluded();
  space_.retain_peers_in(replica_->core.active_config());
  if (change.done.event == lifecycle_event::update)
    for (auto id : change.done.nodes)
      replica_->addresses.erase(id); // The updated row has the newer address.
  for (const auto& m : change.moves) {
    if (m.id == marker_.id && m.from != m.to)
      outsider_.search().request_now(now_ms_); // A demoted node asks whether to drop its log.
    if (m.to == membership::position::removed && leadership_)
      leadership_->remove_node(m.id);
  }
}

// -- dropping the log -----------------------------------------------------------------------------

/// Returns whether a leader may have re-admitted this node after the reply was read, and so relies
/// on its log. Since the node's start, leader messages would show that: a later config in the same
/// term, or a later term. Before the start, it would have left a later config in the log, in the
/// reply's term or a later one. A later config from an *earlier* term can never commit, because the
/// replying leader has applied an entry of its own term.
bool driver::may_be_readmitted_since(const membership::join_reply& confirmed) const {
  const auto& core = replica_->core;
  const auto version = confirmed.current.version;
  if (mutated(mutant::outdated_answer_retires))
    return false;
  if (version < floor_.version || confirmed.leader_term < last_leader_contact_.leader_term)
    return true;
  if (confirmed.leader_term == last_leader_contact_.leader_term
      && version < last_leader_contact_.config)
    return true;
  return version < core.active_config().version
         && core.current().last.entry_term >= confirmed.leader_term;
}

/// Drops the log after a quorum-confirmed reply, requested since the node's start, has shown that
/// the node is no longer a replica.
void driver::drop_log(const membership::join_reply& confirmed) {
  QUORATE_CHECK(confirmed.confirmed && replica_ != nullptr);
  if (may_be_readmitted_since(confirmed))
    return;
  process_ready(); // Flush pending writes and messages first.
  if (!is_active())
    return;
  const auto& core = replica_->core;
  fail_pending_requests(errc::outcome_unknown, errc::no_leader);
  saved_hard_state_ = core.hard_state();
  if (mutated(mutant::vote_dropped_with_log))
    saved_hard_state_.voted_for = {};
  saved_hard_state_.commit = log_index{};
  saved_read_requests_ = core.read_requests();
  floor_ = {confirmed.current.version, confirmed.applied};
  replica_.reset();
  archive_work_.reset();
  archive_.stop();
  watches_.cancel_all(make_error(errc::no_leader, "This node no longer has a log."));
  auto batch = next_write();
  batch.drop_log = floor_;
  batch.state = saved_hard_state_;
  drop_sequence_ = batch.sequence;
  effects_.writes.push_back(std::move(batch));
  counters_.count_log_dropped();
}

} // namespace quorate::driver
