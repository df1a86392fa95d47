// etcd's Maintenance service, except for Hash, HashKV, Snapshot and MoveLeader.
#include "service/etcd/rpc/member_status.hpp"
#include "service/etcd/rpc/state.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace quorate::etcd {

namespace {

void add_alarm(pb::AlarmResponse& response, std::uint64_t member) {
  auto& alarm = *response.add_alarms();
  alarm.set_memberid(member);
  alarm.set_alarm(pb::NOSPACE);
}

void fill_status(pb::StatusResponse& response, const node_status& status,
                 alarms::member_ids raised) {
  response.set_version(std::string{reported_etcd_version});
  const auto bytes = database_bytes(status);
  response.set_dbsize(static_cast<std::int64_t>(bytes));
  response.set_dbsizeinuse(static_cast<std::int64_t>(bytes));
  response.set_leader(etcd_member_id(status.leader));
  response.set_raftindex(status.commit.value);
  response.set_raftappliedindex(status.applied.value);
  response.set_raftterm(status.current_term.value);
  response.set_islearner(is_learner(status));
  if (!status.leader)
    response.add_errors(std::string{texts::no_leader});
  if (is_out_of_space(status))
    raised.insert(etcd_member_id(status.id));
  for (const auto member : raised)
    response.add_errors("memberID:" + std::to_string(member) + " alarm:NOSPACE");
  if (status.halted.code != errc::none)
    response.add_errors(to_string(status.halted));
}

} // namespace

/// Reads the node's status on the thread for blocking tasks, then calls `fill(context, status)`,
/// which writes the response and returns the RPC's outcome.
template <class Fill>
void rpc_service::handle_with_node_status(done_callback on_done, Fill fill) {
  state_->context->blocking_tasks.run(
    [self = state_, on_done = std::move(on_done), fill = std::move(fill)] {
      const auto found = self->context->backend().status();
      if (!found)
        return on_done(outcome_of(found.error()));
      self->context->headers.update(*found);
      on_done(fill(*self->context, *found));
    });
}

void rpc_service::handle(const pb::StatusRequest&, pb::StatusResponse& response,
                         done_callback on_done) {
  handle_with_node_status(std::move(on_done),
                          [&response](auto& context, const node_status& status) {
                            context.headers.fill(*response.mutable_header());
                            fill_status(response, status, context.alarms->cached_alarmed_members());
                            return outcome{};
                          });
}

/// Lists the raised alarms. Uses a linearizable read, or a local read if there is no leader.
void rpc_service::list_alarms(pb::AlarmResponse& response, done_callback on_done) {
  auto& context = *state_->context;
  const auto level = context.has_leader ? read_level::linearizable : read_level::local;
  context.alarms->read_alarmed_members(
    context.next_client().with_limits(call_limits_.value_or(call_limits{})), level,
    [shared = state_, &response, on_done = std::move(on_done)](result<alarms::member_ids> raised) {
      if (!raised)
        return on_done(outcome_of(raised.error()));
      if (shared->context->is_out_of_space)
        raised->insert(shared->context->headers.member_id());
      for (const auto member : *raised)
        add_alarm(response, member);
      on_done({});
    });
}

void rpc_service::handle(const pb::AlarmRequest& request, pb::AlarmResponse& response,
                         done_callback on_done) {
  const bool raises = request.action() == pb::AlarmRequest::ACTIVATE;
  const bool changes = raises || request.action() == pb::AlarmRequest::DEACTIVATE;
  if (raises && request.alarm() == pb::CORRUPT)
    return on_done({status_code::invalid_argument, "etcdserver: the only alarm is NOSPACE"});
  if (request.alarm() != pb::NOSPACE && (changes || request.alarm() != pb::NONE))
    return on_done({});
  if (!changes)
    return list_alarms(response, std::move(on_done));
  state_->context->blocking_tasks.run([self = state_, user_store = requester_client(),
                                       member = request.memberid(), raises, &response,
                                       on_done = std::move(on_done)] {
    auto& context = *self->context;
    const auto changed = context.alarms->set_alarm(user_store, member, raises);
    if (!changed)
      return on_done(outcome_of(changed.error()));
    if (raises || *changed)
      add_alarm(response, member);
    // Delay the response until the other members have polled the alarm key.
    context.timer_thread.run_after(3 * rpc_context::status_poll_interval,
                                   [self, on_done] { on_done({}); });
  });
}

/// A no-op: the space of deleted data is reclaimed automatically.
void rpc_service::handle(const pb::DefragmentRequest&, pb::DefragmentResponse&,
                         const done_callback& on_done) {
  on_done({});
}

} // namespace quorate::etcd
