// Leadership transfer and graceful shutdown.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

namespace quorate::driver {

namespace {

/// Election timeouts that a shutdown waits for the disk. Exiting afterwards is as safe as a crash.
constexpr std::uint64_t flush_timeouts_max = 2;

} // namespace

/// Returns the candidates for a leadership transfer, best first: by a disk that isn't stalled, then
/// by enough free space, then by the longest log.
std::vector<node_id> driver::successors(bool only_with_space) const {
  auto peers = replica_->core.peers();
  const auto is_ineligible = [&](const raft::peer_status& x) {
    return x.ticks_since_contact >= options_.consensus.election_ticks
           || peer_processes_.has_shut_down(x.peer.storage)
           || (only_with_space && !space_.has_enough(x.peer.id));
  };
  peers.erase(std::remove_if(peers.begin(), peers.end(), is_ineligible), peers.end());
  const auto rank = [this](const raft::peer_status& x) {
    return std::tuple{!x.is_stalled, space_.has_enough(x.peer.id), x.match};
  };
  std::stable_sort(peers.begin(), peers.end(),
                   [&](const auto& a, const auto& b) { return rank(a) > rank(b); });
  std::vector<node_id> out(peers.size());
  std::transform(peers.begin(), peers.end(), out.begin(),
                 [](const raft::peer_status& x) { return x.peer.id; });
  return out;
}

/// Transfers leadership to the first candidate that is a voter. Returns false if there is none.
bool driver::hand_over_to(const std::vector<node_id>& successors) {
  auto& core = replica_->core;
  if (core.current().transferring)
    return true;
  for (auto id : successors)
    if (core.transfer(id)) {
      process_ready();
      return true;
    }
  return false;
}

// -- transfer requested by an operator ------------------------------------------------------------

void driver::request(request_token token, ops::transfer_request wanted, const principal& caller) {
  if (auto refusal = check_operator(caller); refusal.code != errc::none)
    return respond(token, ops::transfer_reply{std::move(refusal), {}});
  const auto refuse = [&](error reason) {
    respond(token, ops::transfer_reply{std::move(reason), {}});
  };
  if (!is_active())
    return refuse(make_error(errc::node_halted));
  if (!leads() || departed())
    return refuse(not_leader());
  if (wanted.to ? wanted.to == marker_.id : wanted.from != marker_.id)
    return respond(token, ops::transfer_reply{{}, marker_.id}); // Leadership has already moved.
  const auto target = choose_successor(wanted.to);
  if (!target)
    return refuse(target.error());
  if (wanted.dry_run)
    return respond(token, ops::transfer_reply{{}, *target});
  if (replica_->transfer || stopping_)
    return refuse(make_error(errc::transfer_in_progress));
  if (auto begun = replica_->core.transfer(*target); !begun)
    return refuse(begun.error().code == errc::unknown_node
                    ? make_error(errc::transition_in_flight) // Not a voter in both joint halves.
                    : begun.error());
  replica_->transfer = pending_transfer{token, *target};
}

/// Returns the transfer target: `wanted` if it is set, otherwise the best candidate. Errors:
/// `unknown_node`, `no_successor`.
result<node_id> driver::choose_successor(node_id wanted) const {
  const auto& nodes = replica_->state.nodes();
  const auto votes = [&](node_id id) { return nodes.members().count(id) != 0; };
  const auto* row = nodes.find(wanted);
  if (wanted && row == nullptr)
    return make_error(errc::unknown_node);
  if (wanted && !votes(wanted))
    return make_error(errc::no_successor, row->name + " isn't a member: only a member can lead.");
  for (auto id : successors(false))
    if (votes(id) && (!wanted || id == wanted))
      return id;
  return make_error(errc::no_successor,
                    (wanted ? row->name + " hasn't" : std::string{"No other member has"})
                      + " responded for an election timeout.");
}

/// Fails a transfer that has timed out. A successful transfer gets its reply in
/// `fail_pending_requests`.
void driver::finish_transfer() {
  if (replica_ == nullptr || !replica_->transfer || replica_->core.current().transferring)
    return;
  const auto ended = *std::exchange(replica_->transfer, {});
  const auto* row = replica_->state.nodes().find(ended.target);
  respond(ended.token,
          ops::transfer_reply{
            make_error(errc::no_successor, (row != nullptr ? row->name : to_string(ended.target))
                                             + " didn't take over within an election timeout."),
            {}});
}

// -- transfer because the disk is almost full -----------------------------------------------------

void driver::on_disk_space_changed(disk_room space) {
  if (space == disk_room::enough && mutated(mutant::room_never_returns))
    return;
  space_.set_local(space, awake_ms_);
  report_disk_space_to_core();
}

void driver::report_disk_space_to_core() {
  if (replica_ != nullptr)
    replica_->core.set_accepts_entries(space_.local() != disk_room::none
                                       || mutated(mutant::full_follower_stores));
}

void driver::hand_over_if_disk_full() {
  if (!stopping_ && space_.handover_due(awake_ms_))
    space_.record_handover_attempt(hand_over_to(successors(true)), awake_ms_,
                                   election_timeout_ms());
}

// -- stopping -------------------------------------------------------------------------------------

void driver::stop() {
  if (stopping_)
    return;
  const auto timeout_ms = election_timeout_ms();
  stopping_ = stopping_node{awake_ms_ + timeout_ms, awake_ms_ + flush_timeouts_max * timeout_ms};
}

/// Advances a graceful shutdown. Call it after the Raft core's ready state was processed.
void driver::continue_stop() {
  if (!stopping_ || departed())
    return;
  if (is_online() && awake_ms_ < stopping_->handover_deadline_ms && continue_handover())
    return;
  announce_shutdown();
}

/// Transfers leadership, and returns whether the shutdown must keep waiting. A former leader stays
/// until the successor's first message, because its vote and acknowledgements may be needed.
bool driver::continue_handover() {
  if (replica_ == nullptr || mutated(mutant::leader_stops_at_once))
    return false;
  const auto now = replica_->core.current();
  if (now.role == raft::role_kind::leader) {
    stopping_->was_leader = true;
    return hand_over_to(successors(false));
  }
  return stopping_->was_leader && !now.leader;
}

/// Flushes the Raft core, fails all pending requests, and sends the shutdown notice to the members
/// and learners.
void driver::announce_shutdown() {
  if (is_online()) {
    process_ready();
    fail_pending_requests(errc::outcome_unknown, errc::no_leader);
    std::set<std::string> recipients;
    if (replica_ != nullptr) {
      const auto& nodes = replica_->state.nodes();
      for (const auto* ids : {&nodes.members(), &nodes.learners()})
        for (auto id : *ids)
          recipients.insert(address_of(id));
    }
    for (const auto& row : outsider_.view().members)
      recipients.insert(row.address);
    recipients.erase(options_.address);
    if (marker_.id)
      for (const auto& address : recipients)
        send(address, goodbye{marker_.cluster, self(), boot_});
  }
  stopping_->departed = true;
  end_leadership({});
  watches_.cancel_all(make_error(errc::shutting_down));
}

bool driver::stopped() const noexcept {
  return departed()
         && (writes_.all_durable() || awake_ms_ >= stopping_->flush_deadline_ms
             || halted().code != errc::none || mutated(mutant::stops_before_durable));
}

// -- shutdown of other nodes ----------------------------------------------------------------------

/// Treats a shutdown notice like a closed connection.
void driver::on(const std::string& from, goodbye& m) {
  if (!marker_.id || m.cluster != marker_.cluster || replica_ == nullptr)
    return;
  peer_down(from);
  const auto* row = replica_->state.nodes().find(m.from.id);
  if (row == nullptr || row->storage != m.from.storage)
    return;
  const bool is_first_notice = !peer_processes_.has_shut_down(m.from.storage, m.boot);
  peer_processes_.on_shutdown_notice(m.from.storage, m.boot);
  if (!leads())
    return;
  leadership_->on_shutdown_notice(m.from.id);
  membership::nodes_seen seen;
  seen.now_ms = awake_ms_;
  seen.gone = peer_processes_.shut_down_nodes(replica_->state.nodes());
  if (is_first_notice)
    seen.parting.push_back(m.from.id);
  effects_.controller.push_back(std::move(seen));
}

} // namespace quorate::driver
