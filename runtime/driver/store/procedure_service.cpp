#include "runtime/driver/store/procedure_service.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/procedures/execution_context.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::driver {

namespace {

constexpr std::uint64_t procedure_list_resend_ms = 1'000;

/// A peer's list expires after this time: the peer is down, or restarted without procedures.
constexpr std::uint64_t procedure_list_ttl_ms = 3 * procedure_list_resend_ms;

kv::write_id id_of_call(const kv::procedure_request& request) {
  return {request.session, request.sequence};
}

} // namespace

procedure_service::procedure_service(store_context node, const auth_service& auth,
                                     proposer& proposals)
  : node_(node),
    auth_(auth),
    proposer_(proposals),
    catalog_(node.settings().procedures, node.election_timeout_ms() * 1'000) {}

// -- running a call -------------------------------------------------------------------------------

void procedure_service::submit(request_token token, kv::procedure_request request,
                               const principal& caller) {
  // Only an established leader has applied everything that earlier leaders committed.
  if (!node_.leads() || node_.core().current_status().role != raft::role_kind::leader)
    return node_.refuse(token, node_.not_leader());
  if (!auth_.may_use_session(caller, request.session))
    return node_.respond(token,
                         kv::store_reply{kv::procedure_reply{errc::session_expired, {}, {}}});
  if (proposer_.join(id_of_call(request), token))
    return;
  if (leader_->proposed_bytes >= limits::procedure_backlog_bytes_max)
    return node_.refuse(token, make_error(errc::overloaded));
  schedule({token, std::move(request), {}, {}, 0, caller});
}

/// Runs, postpones or fails a procedure call. A call that doesn't run still gets a log entry. If
/// the call is a retry, applying the entry returns the session's cached reply. Otherwise the entry
/// records a failure, which keeps an earlier attempt from taking effect.
void procedure_service::schedule(procedures::waiting_call call) {
  track_unapplied_entries();
  const auto& state = node_.state();
  const auto& name = call.request.content.name;
  const auto applied = state.applied().index;
  const bool has_started = call.start_status == procedures::start_record_status::committed;
  if (!has_started && !state.sessions().would_execute(call.request.session, call.request.sequence))
    return propose(std::move(call), {},
                   procedures::make_failure_output(make_error(errc::session_expired)));
  if (const auto allowed = state.authorizer_for(call.caller).require_authenticated_user(); !allowed)
    return refuse(call, allowed.error());
  if (!catalog_.has(name)) {
    auto output = procedures::make_failure_output(unknown_procedure_error(name));
    return propose(std::move(call), {}, std::move(output));
  }
  if (!has_started && node_.settings().procedures_without_retry.count(name) != 0)
    return record_start(std::move(call));
  const log_index readable{applied.value + (state.has_partly_applied_entry() ? 1 : 0)};
  const auto until = std::max(
    {call.awaited_index, leader_->backlog.blocked_until(call.read_set), readable});
  if (until > applied || !catalog_.has_time_budget(name))
    return postpone(std::move(call), std::max(until, applied));
  run(std::move(call));
}

/// Proposes a provisional failure result before a non-retryable procedure runs. If the leader fails
/// before the real result commits, a retry gets this failure and doesn't run the procedure again.
void procedure_service::record_start(procedures::waiting_call call) {
  call.start_status = procedures::start_record_status::proposed;
  propose(std::move(call), {},
          procedures::make_failure_output(make_error(
            errc::procedure_failed, "The call was interrupted at the leader, and its procedure is "
                                    "not retried. Nothing was written.")));
}

void procedure_service::discard_applied_writes() {
  const auto& state = node_.state();
  leader_->unapplied.on_applied(state.applied().index, state.sessions().last_invalidation_index());
}

/// Records the keys that unapplied entries may write. The entries are decoded only here, so a
/// cluster without procedure calls pays nothing.
void procedure_service::track_unapplied_entries() {
  discard_applied_writes();
  auto& unapplied = leader_->unapplied;
  const auto& log = node_.core().entries();
  while (unapplied.last_tracked_index() < log.last().index) {
    const auto& next = log.entry_at(log_index{unapplied.last_tracked_index().value + 1});
    unapplied.add_possible_writes(next.index, next.kind == raft::entry_kind::command
                                                ? procedures::write_set_of(next.payload)
                                                : procedures::key_set{});
  }
}

void procedure_service::run(procedures::waiting_call call) {
  const auto authorizer = node_.state().authorizer_for(call.caller);
  procedures::execution_context context{node_.store(), leader_->unapplied, authorizer,
                                        call.request.content.input};
  context.make_fault_reports = [this, &call](bool crashed) {
    return make_fault_reports(call.request, crashed);
  };
  auto output = catalog_.run(call.request, context);
  const auto writes = output.failure == errc::none ? context.writes() : kv::txn{};
  auto until = context.awaited_index();
  if (!leader_->backlog.empty())
    until = std::max(until, leader_->backlog.blocked_until(procedures::write_set_of(writes)));
  if (until) {
    catalog_.count_conflict_wait(call.request.content.name);
    call.read_set = context.take_read_set();
    return postpone(std::move(call), until);
  }
  if (writes.blocks.empty() && mutated(mutant::procedure_answers_without_entry)) {
    const kv::procedure_reply reply{errc::none, node_.store().current_revision(), output};
    return proposer_.abort(call.token, id_of_call(call.request), kv::store_reply{reply});
  }
  propose(std::move(call), writes, std::move(output));
}

void procedure_service::propose(procedures::waiting_call call, const kv::txn& writes,
                                kv::procedure_output output) {
  const auto& request = call.request;
  const auto index = proposer_.append(
    call.token, id_of_call(request),
    kv::make_procedure_entry({request.session, request.sequence, request.ack_below,
                              node_.state().applied().index, writes, std::move(output),
                              call.start_status == procedures::start_record_status::committed}),
    call.caller);
  if (!index)
    return refuse(call, index.error());
  leader_->unapplied.add_procedure_writes(*index, writes, node_.store());
  leader_->proposed_bytes += request.content.input.size();
  call.read_set = {};
  call.arrival_order = 0;
  leader_->proposed.emplace_back(*index, std::move(call));
}

void procedure_service::finish_call(request_token token, log_index entry,
                                    kv::procedure_reply* reply) {
  std::optional<procedures::waiting_call> call;
  if (leader_ != nullptr && !leader_->proposed.empty()
      && leader_->proposed.front().first == entry) {
    call = std::move(leader_->proposed.front().second);
    leader_->proposed_bytes -= call->request.content.input.size();
    leader_->proposed.pop_front();
  }
  if (call && call->start_status == procedures::start_record_status::proposed) {
    call->start_status = reply != nullptr ? procedures::start_record_status::committed
                                          : procedures::start_record_status::none;
    if (reply == nullptr || reply->outcome == errc::none)
      return postpone(std::move(*call), entry);
  }
  if (reply != nullptr)
    proposer_.complete(token, kv::store_reply{std::move(*reply)});
  else if (call)
    postpone(std::move(*call), entry);
  else
    proposer_.complete(token, kv::reply{node_.not_leader()});
}

void procedure_service::refuse(const procedures::waiting_call& call, error reason) {
  proposer_.abort(call.token, id_of_call(call.request), kv::reply{std::move(reason)});
}

// -- calls that crash or block their node ---------------------------------------------------------

std::vector<node_mail> procedure_service::make_fault_reports(const kv::procedure_request& call,
                                                             bool crashed) const {
  const faulty_call report{node_.cluster(), node_.self(),      call.session,
                           call.sequence,   call.content.name, crashed};
  std::vector<node_mail> out;
  for (const auto& peer : node_.core().peers())
    out.push_back({node_.settings().address, node_.address_of(peer.peer.id), report});
  return out;
}

void procedure_service::receive(const faulty_call& report) {
  if (!node_.has_log() || report.cluster != node_.cluster())
    return;
  if (const auto* row = node_.state().nodes().find(report.from.id))
    catalog_.quarantine(report, row->name);
}

// -- the backlog ----------------------------------------------------------------------------------

void procedure_service::postpone(procedures::waiting_call call, log_index until) {
  if (leader_->backlog.is_full())
    return refuse(call, make_error(errc::overloaded));
  proposer_.reserve(id_of_call(call.request), call.token);
  call.awaited_index = until;
  leader_->backlog.add(std::move(call));
}

bool procedure_service::hold_back(request_token token, const kv::write_id& id,
                                  const shared_bytes& command, const principal& caller) {
  if (leader_ == nullptr || leader_->backlog.empty())
    return false;
  auto& backlog = leader_->backlog;
  procedures::deferred_write write{token, id,    command, procedures::write_set_of(command),
                                   0,     caller};
  if (!backlog.blocks_write(write))
    return false;
  if (backlog.is_full()) {
    proposer_.abort(token, id, kv::reply{make_error(errc::overloaded)});
  } else {
    proposer_.reserve(id, token);
    backlog.add(std::move(write));
  }
  return true;
}

bool procedure_service::has_calls_due() const noexcept {
  return leader_ != nullptr && leader_->backlog.has_runnable_call(node_.state().applied().index);
}

bool procedure_service::resume_calls() {
  catalog_.reset_time_budgets();
  if (!has_calls_due())
    return false;
  for (auto& call : leader_->backlog.take_calls())
    schedule(std::move(call));
  for (auto& write : leader_->backlog.take_unblocked_writes()) {
    const auto appended = proposer_.append(write.token, write.id, std::move(write.command),
                                           write.caller);
    if (!appended)
      proposer_.abort(write.token, write.id, kv::reply{appended.error()});
  }
  return true;
}

void procedure_service::on_elected() {
  leader_ = std::make_unique<leader_state>();
}

void procedure_service::on_deposed() {
  for (const auto& call : leader_->backlog.take_calls())
    refuse(call, make_error(errc::no_leader));
  for (const auto& write : leader_->backlog.take_unblocked_writes())
    proposer_.abort(write.token, write.id, kv::reply{make_error(errc::no_leader)});
  leader_.reset();
}

// -- the procedure lists of other nodes -----------------------------------------------------------

void procedure_service::announce_procedures() {
  if (catalog_.empty())
    return;
  const auto leader = node_.core().current_status().leader;
  if (announcement_.is_due(leader, node_.self().id, node_.now_ms(), procedure_list_resend_ms))
    node_.send(node_.address_of(leader),
               procedure_list{node_.cluster(), node_.self(), catalog_.names()});
}

void procedure_service::receive(procedure_list& list) {
  if (leader_ == nullptr || list.cluster != node_.cluster()
      || list.names.size() > limits::procedures_max
      || node_.state().nodes().role_of(list.from.id) == node_role::outsider)
    return;
  const auto now_ms = node_.now_ms();
  auto& lists = leader_->peer_lists;
  for (auto it = lists.begin(); it != lists.end();)
    it = now_ms - it->second.received_ms > procedure_list_ttl_ms ? lists.erase(it) : std::next(it);
  lists[list.from.id] = {std::move(list.names), now_ms};
}

error procedure_service::unknown_procedure_error(const std::string& name) const {
  std::string peers;
  for (const auto& [id, list] : leader_->peer_lists) {
    const auto* row = node_.state().nodes().find(id);
    if (row != nullptr && node_.now_ms() - list.received_ms <= procedure_list_ttl_ms
        && std::find(list.names.begin(), list.names.end(), name) != list.names.end())
      peers += (peers.empty() ? "" : ", ") + row->name;
  }
  return make_error(errc::unknown_procedure,
                    node_.settings().name + " is the leader, and has no procedure " + name + ". "
                      + (peers.empty() ? "No other member or learner reports having it."
                                       : "These nodes have it: " + peers + '.'));
}

} // namespace quorate::driver
