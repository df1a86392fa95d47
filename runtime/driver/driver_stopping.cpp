// Leadership transfer and graceful shutdown.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::driver {

namespace {

/// Returns the transfer target: `wanted` if it is set, otherwise the best candidate. Errors:
/// `unknown_node`, `no_successor`.
result<node_id> choose_successor(const local_node& node, node_id wanted) {
  const auto& nodes = node.replica->state.nodes();
  const auto votes = [&](node_id id) { return nodes.members().count(id) != 0; };
  const auto* row = nodes.find(wanted);
  if (wanted && row == nullptr)
    return make_error(errc::unknown_node);
  if (wanted && !votes(wanted))
    return make_error(errc::no_successor, row->name + " isn't a member: only a member can lead.");
  for (auto id : node.successors(false))
    if (votes(id) && (!wanted || id == wanted))
      return id;
  if (const auto condition = node.replica->condition_of_peer(wanted);
      wanted && condition != replica_condition::ready)
    return make_error(errc::no_successor,
                      row->name
                        + (condition == replica_condition::loading ? " is still loading its data."
                           : condition == replica_condition::diverged
                             ? " has diverged data."
                             : " doesn't keep up with the leader."));
  return make_error(errc::no_successor,
                    wanted
                      ? row->name + " hasn't responded for an election timeout."
                      : "No other member is ready, and has responded within an election timeout.");
}

} // namespace

/// Transfers leadership to the first candidate that is a voter. Returns false if there is none.
bool driver::transfer_leadership(const std::vector<node_id>& successors) {
  auto& core = node_.replica->core;
  if (core.current_status().is_transferring_leadership)
    return true;
  for (auto id : successors)
    if (core.transfer_leadership(id)) {
      process_raft_ready();
      return true;
    }
  return false;
}

// -- transfer requested by an operator ------------------------------------------------------------

void driver::request(request_token token, ops::transfer_request wanted, const principal& caller) {
  if (auto refusal = auth_.check_operator(caller); refusal.code != errc::none)
    return outbox_.respond(token, ops::transfer_reply{std::move(refusal), {}});
  const auto refuse = [&](error reason) {
    outbox_.respond(token, ops::transfer_reply{std::move(reason), {}});
  };
  if (!is_active())
    return refuse(make_error(errc::node_halted));
  if (!is_established_leader() || has_announced_shutdown())
    return refuse(node_.not_leader());
  if (wanted.to ? wanted.to == node_.marker.id : wanted.from != node_.marker.id)
    return outbox_.respond(token, ops::transfer_reply{{}, node_.marker.id}); // Leadership has
                                                                             // already moved.
  const auto target = choose_successor(node_, wanted.to);
  if (!target)
    return refuse(target.error());
  if (wanted.dry_run)
    return outbox_.respond(token, ops::transfer_reply{{}, *target});
  if (node_.replica->leader_transfer || shutdown_)
    return refuse(make_error(errc::transfer_in_progress));
  if (auto begun = node_.replica->core.transfer_leadership(*target); !begun)
    return refuse(begun.error().code == errc::unknown_node
                    // The target is not a voter in both halves of the joint configuration.
                    ? make_error(errc::transition_in_flight)
                    : begun.error());
  node_.replica->leader_transfer = pending_leader_transfer{token, *target};
}

/// Fails a transfer that has timed out. A successful transfer gets its reply in
/// `fail_pending_requests`.
void driver::fail_timed_out_leader_transfer() {
  if (node_.replica == nullptr || !node_.replica->leader_transfer
      || node_.replica->core.current_status().is_transferring_leadership)
    return;
  const auto ended = *std::exchange(node_.replica->leader_transfer, {});
  outbox_.respond(ended.token, ops::transfer_reply{
                                 make_error(errc::no_successor,
                                            node_.replica->state.nodes().name_or_id(ended.target)
                                              + " didn't take over within an election timeout."),
                                 {}});
}

// -- transfer because the disk is almost full -----------------------------------------------------

void driver::on_disk_space_changed(disk_room space) {
  if (space == disk_room::enough && mutated(mutant::room_never_returns))
    return;
  node_.space.set_local_space(space, node_.awake_ms);
  node_.update_entry_acceptance();
}

void driver::transfer_leader_if_disk_full() {
  if ((!shutdown_ || is_handing_over()) && node_.space.is_leader_transfer_due(node_.awake_ms))
    node_.space.record_leader_transfer_attempt(transfer_leadership(node_.successors(true)),
                                               node_.awake_ms, node_.election_timeout_ms());
}

// -- stopping -------------------------------------------------------------------------------------

void driver::stop() {
  if (shutdown_)
    return;
  shutdown_.emplace();
  if (node_.replica != nullptr)
    shutdown_->handover.emplace(node_);
  else
    shutdown_->start_deadlines(node_);
}

/// Advances a graceful shutdown. Call it after the Raft core's ready state was processed.
void driver::advance_shutdown() {
  if (!shutdown_ || has_announced_shutdown())
    return;
  if (shutdown_->handover) {
    if (is_active() && node_.replica != nullptr
        && (is_catching_up_after_start(node_, last_led_ms_ != 0)
            || (is_online() && advance_vote_handover())))
      return;
    shutdown_->start_deadlines(node_);
  }
  if (is_online() && node_.awake_ms < shutdown_->transfer_deadline_ms && advance_leader_transfer())
    return;
  announce_shutdown();
}

/// Returns whether the shutdown must keep waiting.
bool driver::advance_vote_handover() {
  auto& handover = *shutdown_->handover;
  const auto last_leader_ms = std::max(last_led_ms_, node_.last_leader_contact.received_ms);
  const bool has_leader = static_cast<bool>(node_.replica->core.current_status().leader);
  if (auto outcome = handover.outcome(node_, has_leader ? 0 : node_.now_ms - last_leader_ms)) {
    shutdown_->failure = std::move(*outcome);
    return false;
  }
  if (auto request = handover.take_request_if_due(node_, boot_number_)) {
    for (const auto& address : node_.replica_addresses())
      send(address, *request);
    on(node_.settings.address, *request);
  }
  // A leader that stays is better placed to make the change. If all voters are stopping, this
  // leader moves their votes first.
  if (handover.is_leader_transfer_due(node_)) {
    auto staying = node_.successors(true);
    const auto is_stopping = [this](node_id id) {
      const auto* row = node_.replica->state.nodes().find(id);
      return row == nullptr || node_.processes.is_stopping(row->storage);
    };
    staying.erase(std::remove_if(staying.begin(), staying.end(), is_stopping), staying.end());
    if (transfer_leadership(staying))
      handover.record_leader_transfer(node_);
  }
  return true;
}

/// Transfers leadership, and returns whether the shutdown must keep waiting. A former leader keeps
/// running until it hears from the new leader, because the election may need the former leader's
/// vote.
bool driver::advance_leader_transfer() {
  if (node_.replica == nullptr || mutated(mutant::leader_stops_at_once))
    return false;
  const auto now = node_.replica->core.current_status();
  if (now.role == raft::role_kind::leader) {
    shutdown_->was_leader = true;
    const auto& members = node_.replica->state.nodes().members();
    const auto may_become_successor = [this](node_id id) {
      return node_.replica->condition_of_peer(id) == replica_condition::loading;
    };
    return transfer_leadership(node_.successors(false))
           || std::any_of(members.begin(), members.end(), may_become_successor);
  }
  return shutdown_->was_leader && !now.leader;
}

/// Flushes the Raft core, fails all pending requests, and sends the shutdown notice to the members
/// and learners.
void driver::announce_shutdown() {
  if (is_online()) {
    process_raft_ready();
    fail_pending_requests(errc::outcome_unknown, errc::no_leader);
    auto recipients = node_.replica_addresses();
    // An outsider may have only a hint from a new leader, which then counts on that outsider.
    if (const auto& leader = node_.outsider.leader_discovery().presumed_leader(); !leader.empty())
      recipients.insert(leader);
    if (node_.marker.id)
      for (const auto& address : recipients)
        send(address, goodbye{node_.marker.cluster, node_.self(), boot_number_,
                              shutdown_->failure.code != errc::none});
  }
  shutdown_->shutdown_announced = true;
  end_leadership({});
  watches_.cancel_all(node_.redirect_to_staying_member(make_error(errc::shutting_down)));
}

bool driver::stopped() const noexcept {
  return has_announced_shutdown()
         && (disk_.all_durable() || node_.awake_ms >= shutdown_->flush_deadline_ms
             || halt_reason().code != errc::none || mutated(mutant::stops_before_durable));
}

result<void> driver::shutdown_outcome() const {
  if (shutdown_ && shutdown_->failure.code != errc::none)
    return shutdown_->failure;
  return {};
}

error driver::describe_handover_wait() const {
  return is_handing_over() && node_.replica != nullptr ? shutdown_->handover->describe_wait(node_)
                                                       : error{};
}

void driver::on(const std::string&, const membership::stop_reply& m) {
  if (m.boot == boot_number_ && is_handing_over() && node_.replica != nullptr)
    shutdown_->handover->on_reply(node_, m);
}

// -- shutdown of other nodes ----------------------------------------------------------------------

void driver::on(const std::string& from, membership::stop_request& m) {
  if (!node_.marker.id || m.cluster != node_.marker.cluster || node_.replica == nullptr)
    return;
  if (m.from != node_.self()
      && node_.replica->state.nodes().find_by_storage_id(m.from.storage) != nullptr)
    node_.processes.on_stop_request(m.from.storage, m.boot);
  if (!is_established_leader())
    return;
  // Hand-overs can replace all members that an outsider knows within one heartbeat interval. An
  // introduction can be lost, so it is repeated for as long as members are stopping.
  if (node_.leadership->begin_introductions(node_.now_ms, node_.heartbeat_ms()))
    announce_leader_to_outsiders();
  report_to_controller(); // So that the controller decides with current observations.
  outbox_.pending().controller_inputs.push_back(membership::stop_requested{from, std::move(m)});
}

/// Treats a shutdown notice like a closed connection.
void driver::on(const std::string& from, goodbye& m) {
  if (!node_.marker.id || m.cluster != node_.marker.cluster || node_.replica == nullptr)
    return;
  on_peer_down(from);
  const auto* row = node_.replica->state.nodes().find(m.from.id);
  if (row == nullptr || row->storage != m.from.storage)
    return;
  const bool is_first_notice = !node_.processes.has_shut_down(m.from.storage, m.boot);
  node_.processes.on_shutdown_notice(m.from.storage, m.boot, m.has_failed_handover);
  if (!is_established_leader())
    return;
  node_.leadership->on_shutdown_notice(m.from.id);
  auto seen = node_.make_shutdown_report(shutdown_.has_value());
  if (is_first_notice)
    seen.parting.push_back(m.from.id);
  outbox_.pending().controller_inputs.push_back(std::move(seen));
}

} // namespace quorate::driver
