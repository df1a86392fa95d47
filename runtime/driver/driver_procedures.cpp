// Procedure calls: the leader runs the procedure and replicates its writes (docs/adr/0029).
#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/procedures/execution_context.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::driver {

namespace {

constexpr std::uint64_t procedure_list_interval_ms = 1'000;
/// A peer's procedure list expires after this time: the peer is down, or restarted without
/// procedures.
constexpr std::uint64_t procedure_list_ttl_ms = 3 * procedure_list_interval_ms;

kv::write_id name_of_call(const kv::procedure_request& x) {
  return {x.session, x.sequence};
}

} // namespace

// -- running a call -------------------------------------------------------------------------------

/// Requires an established leader, which has applied everything that earlier leaders committed.
void driver::call(request_token token, kv::procedure_request content, const principal& caller) {
  if (!leads() || replica_->core.current().role != raft::role_kind::leader)
    return respond(token, kv::reply{not_leader()});
  if (replica_->state.nodes().feature_level() < kv::procedures_feature_level)
    return respond(token, kv::reply{below_level(kv::procedures_feature_level, "procedures")});
  if (!may_use_session(caller, content.session))
    return respond(token, kv::store_reply{kv::procedure_reply{errc::session_expired, {}, {}}});
  if (replica_->writes.join(name_of_call(content), token))
    return;
  if (leadership_->calls().proposed_bytes >= limits::procedure_backlog_bytes_max)
    return respond(token, kv::reply{make_error(errc::overloaded)});
  take_turn({token, std::move(content), {}, {}, 0, caller});
}

/// Runs, postpones or fails a call. Even a call that doesn't run gets a log entry: for a retry, the
/// session returns its cached reply; otherwise the recorded failure keeps an earlier attempt from
/// taking effect.
void driver::take_turn(procedures::waiting_call call) {
  follow_log();
  const auto& name = call.request.content.name;
  const auto applied = replica_->state.applied().index;
  const bool has_started = call.start == procedures::start_record::committed;
  if (!has_started
      && !replica_->state.sessions().would_execute(call.request.session, call.request.sequence))
    return propose(std::move(call), {}, procedures::failure_of(make_error(errc::session_expired)));
  if (const auto allowed = replica_->state.authorizer_for(call.caller).require_user(); !allowed)
    return refuse(call.token, name_of_call(call.request), allowed.error());
  if (!procedures_.has(name)) {
    auto outcome = procedures::failure_of(unknown_procedure(name));
    return propose(std::move(call), {}, std::move(outcome));
  }
  if (!has_started && options_.procedures_without_retry.count(name) != 0)
    return record_start(std::move(call));
  const log_index readable{applied.value + (replica_->state.is_applying() ? 1 : 0)};
  const auto until = std::max(
    {call.awaited_index, leadership_->calls().waiting.blocked_until(call.reads), readable});
  if (until > applied || !procedures_.has_time_budget(name))
    return postpone(std::move(call), std::max(until, applied));
  run(std::move(call));
}

/// Commits the failure that the call gets if this leader is lost before the result is committed.
void driver::record_start(procedures::waiting_call call) {
  if (replica_->state.nodes().feature_level() < kv::without_retry_feature_level)
    return refuse(call.token, name_of_call(call.request),
                  below_level(kv::without_retry_feature_level, "procedures without retry"));
  call.start = procedures::start_record::proposed;
  propose(std::move(call), {},
          procedures::failure_of(make_error(
            errc::procedure_failed, "The call was interrupted at the leader, and its procedure is "
                                    "not retried. Nothing was written.")));
}

/// Records the keys that unapplied entries may write. Entries are decoded only here, so a cluster
/// without procedure calls pays nothing.
void driver::follow_log() {
  auto& ahead = leadership_->calls().unapplied;
  const auto& state = replica_->state;
  ahead.on_applied(state.applied().index, state.sessions().last_refused_procedure());
  const auto& log = replica_->core.entries();
  while (ahead.last() < log.last().index) {
    const auto& next = log.at(log_index{ahead.last().value + 1});
    ahead.add_uncertain(next.index, next.kind == raft::entry_kind::command
                                      ? procedures::writes_of(next.payload)
                                      : procedures::key_set{});
  }
}

void driver::run(procedures::waiting_call call) {
  const auto& calls = leadership_->calls();
  const auto authorizer = replica_->state.authorizer_for(call.caller);
  procedures::execution_context context{replica_->state.store(), calls.unapplied, authorizer,
                                        call.request.content.input};
  context.fault_report = [this, &call](bool crashed) {
    return report_fault(call.request, crashed);
  };
  auto outcome = procedures_.run(call.request, context);
  const auto writes = outcome.failure == errc::none ? context.writes() : kv::txn{};
  auto until = context.awaited_index();
  if (!calls.waiting.empty())
    until = std::max(until, calls.waiting.blocked_until(procedures::writes_of(writes)));
  if (until) {
    procedures_.count_wait(call.request.content.name);
    call.reads = context.take_reads();
    return postpone(std::move(call), until);
  }
  if (writes.blocks.empty() && mutated(mutant::procedure_answers_without_entry)) {
    replica_->writes.unreserve(name_of_call(call.request));
    const kv::procedure_reply reply{errc::none, replica_->state.store().current(), outcome};
    return respond(call.token, kv::store_reply{reply});
  }
  propose(std::move(call), writes, std::move(outcome));
}

void driver::propose(procedures::waiting_call call, const kv::txn& writes,
                     kv::procedure_output outcome) {
  const auto& invocation = call.request;
  const auto index = append(
    call.token, name_of_call(invocation),
    kv::make_procedure_entry({invocation.session, invocation.sequence, invocation.ack_below,
                              replica_->state.applied().index, writes, std::move(outcome),
                              call.start == procedures::start_record::committed}),
    call.caller);
  if (!index)
    return refuse(call.token, name_of_call(invocation), index.error());
  auto& calls = leadership_->calls();
  calls.unapplied.add_known(*index, writes, replica_->state.store());
  calls.proposed_bytes += invocation.content.input.size();
  call.reads = {};
  call.arrival = 0;
  calls.proposed.emplace_back(*index, std::move(call));
}

/// Completes a call whose entry was applied. A null `reply` means that the call must run again.
void driver::finish_call(request_token token, log_index entry, kv::procedure_reply* reply) {
  std::optional<procedures::waiting_call> pending;
  if (auto* calls = leadership_ ? &leadership_->calls() : nullptr;
      calls != nullptr && !calls->proposed.empty() && calls->proposed.front().first == entry) {
    pending = std::move(calls->proposed.front().second);
    calls->proposed_bytes -= pending->request.content.input.size();
    calls->proposed.pop_front();
  }
  if (pending && pending->start == procedures::start_record::proposed) {
    pending->start = reply != nullptr ? procedures::start_record::committed
                                      : procedures::start_record::none;
    if (reply == nullptr || reply->outcome == errc::none)
      return postpone(std::move(*pending), entry);
  }
  if (reply != nullptr)
    respond(token, kv::store_reply{std::move(*reply)});
  else if (pending)
    postpone(std::move(*pending), entry);
  else
    respond(token, kv::reply{not_leader()});
}

// -- calls that crash or block their node ---------------------------------------------------------

std::vector<node_mail> driver::report_fault(const kv::procedure_request& call, bool crashed) const {
  const faulty_call report{marker_.cluster,   self(), call.session, call.sequence,
                           call.content.name, crashed};
  std::vector<node_mail> out;
  for (const auto& peer : replica_->core.peers())
    out.push_back({options_.address, address_of(peer.peer.id), report});
  return out;
}

void driver::on(const std::string&, faulty_call& m) {
  if (replica_ == nullptr || m.cluster != marker_.cluster)
    return;
  if (const auto* row = replica_->state.nodes().find(m.from.id))
    procedures_.quarantine(m, row->name);
}

// -- the backlog ----------------------------------------------------------------------------------

void driver::postpone(procedures::waiting_call call, log_index until) {
  auto& waiting = leadership_->calls().waiting;
  if (waiting.is_full())
    return refuse(call.token, name_of_call(call.request), make_error(errc::overloaded));
  replica_->writes.reserve(name_of_call(call.request), call.token);
  call.awaited_index = until;
  waiting.add(std::move(call));
}

/// Returns true if the write was queued behind waiting calls, or refused because the backlog is
/// full.
bool driver::hold_back(request_token token, const kv::write_id& name, const shared_bytes& command,
                       const principal& caller) {
  if (!leadership_ || leadership_->calls().waiting.empty())
    return false;
  auto& waiting = leadership_->calls().waiting;
  procedures::held_write write{token, name, command, procedures::writes_of(command), 0, caller};
  if (!waiting.blocks(write))
    return false;
  if (waiting.is_full()) {
    refuse(token, name, make_error(errc::overloaded));
  } else {
    replica_->writes.reserve(name, token);
    waiting.add(std::move(write));
  }
  return true;
}

/// Fails a request that has no log entry, including any retries that joined it.
void driver::refuse(request_token token, const kv::write_id& name, error reason) {
  replica_->writes.unreserve(name);
  respond(token, kv::reply{std::move(reason)});
}

bool driver::has_calls_due() const noexcept {
  return leadership_ && is_online()
         && leadership_->calls().waiting.is_due(replica_->state.applied().index);
}

/// Runs the calls that are due, and then proposes the writes that they held back.
void driver::resume_calls() {
  procedures_.begin_iteration();
  if (!has_calls_due())
    return;
  auto& waiting = leadership_->calls().waiting;
  for (auto& call : waiting.take_calls())
    take_turn(std::move(call));
  for (auto& write : waiting.take_unblocked_writes())
    if (const auto at = append(write.token, write.name, std::move(write.command), write.caller);
        !at)
      refuse(write.token, write.name, at.error());
  process_ready();
}

/// Fails the whole backlog when leadership ends. None of these requests is in a log.
void driver::refuse_backlog() {
  auto& waiting = leadership_->calls().waiting;
  for (const auto& call : waiting.take_calls())
    refuse(call.token, name_of_call(call.request), make_error(errc::no_leader));
  for (const auto& write : waiting.take_unblocked_writes())
    refuse(write.token, write.name, make_error(errc::no_leader));
}

// -- the procedure lists of other nodes -----------------------------------------------------------

void driver::tell_procedures() {
  if (procedures_.empty() || replica_->state.nodes().feature_level() < kv::procedures_feature_level)
    return;
  const auto to = replica_->core.current().leader;
  if (procedures_listed_.is_due(to, marker_.id, now_ms_, procedure_list_interval_ms))
    send(address_of(to), procedure_list{marker_.cluster, self(), procedures_.names()});
}

void driver::on(const std::string&, procedure_list& m) {
  if (!leadership_ || m.cluster != marker_.cluster || m.names.size() > limits::procedures_max
      || replica_->state.nodes().role_of(m.from.id) == node_role::outsider)
    return;
  auto& lists = leadership_->calls().peer_lists;
  for (auto next = lists.begin(); next != lists.end();)
    next = now_ms_ - next->second.received_ms > procedure_list_ttl_ms ? lists.erase(next)
                                                                      : std::next(next);
  lists[m.from.id] = {std::move(m.names), now_ms_};
}

error driver::unknown_procedure(const std::string& name) const {
  std::string names;
  for (const auto& [id, list] : leadership_->calls().peer_lists) {
    const auto* row = replica_->state.nodes().find(id);
    if (row != nullptr && now_ms_ - list.received_ms <= procedure_list_ttl_ms
        && std::find(list.names.begin(), list.names.end(), name) != list.names.end())
      names += (names.empty() ? "" : ", ") + row->name;
  }
  return make_error(errc::unknown_procedure,
                    options_.name + " is the leader, and has no procedure " + name + ". "
                      + (names.empty() ? "No other member or learner reports having it."
                                       : "These nodes have it: " + names + '.'));
}

} // namespace quorate::driver
