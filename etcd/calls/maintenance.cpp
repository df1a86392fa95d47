// The service Maintenance, but for hashes, snapshots and the change of the leader.
#include "etcd/calls/node_figures.hpp"
#include "etcd/calls/state.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace quorate::etcd {

namespace {

void fill(pb::StatusResponse& response, const node_status& status) {
  response.set_version(std::string{version});
  const auto bytes = database_bytes(status);
  response.set_dbsize(static_cast<std::int64_t>(bytes));
  response.set_dbsizeinuse(static_cast<std::int64_t>(bytes));
  response.set_leader(member_number(status.leader));
  response.set_raftindex(status.commit.value);
  response.set_raftappliedindex(status.applied.value);
  response.set_raftterm(status.current_term.value);
  response.set_islearner(is_learner(status));
  if (!status.leader)
    response.add_errors(std::string{texts::no_leader});
  if (is_full(status))
    response.add_errors("memberID:" + std::to_string(member_number(status.id)) + " alarm:NOSPACE");
  if (status.halted.code != errc::none)
    response.add_errors(to_string(status.halted));
}

} // namespace

/// `fill(context, status)` writes the response, and returns the outcome.
template <class Fill>
void calls::answer_by_status(done_callback on_done, Fill fill) {
  state_->context->blocking_tasks.run(
    [self = state_, on_done = std::move(on_done), fill = std::move(fill)] {
      const auto found = self->context->backend().status();
      if (!found)
        return on_done(outcome_of(found.error()));
      self->context->headers.update(*found);
      on_done(fill(*self->context, *found));
    });
}

void calls::answer(const pb::StatusRequest&, pb::StatusResponse& response, done_callback on_done) {
  answer_by_status(std::move(on_done), [&response](auto& context, const node_status& status) {
    context.headers.fill(*response.mutable_header());
    fill(response, status);
    return outcome{};
  });
}

void calls::answer(const pb::AlarmRequest& request, pb::AlarmResponse& response,
                   done_callback on_done) {
  answer_by_status(std::move(on_done), [&](auto&, const node_status& status) {
    const bool wanted = request.alarm() == pb::NONE || request.alarm() == pb::NOSPACE;
    if (wanted && is_full(status)) {
      auto& alarm = *response.add_alarms();
      alarm.set_memberid(member_number(status.id));
      alarm.set_alarm(pb::NOSPACE);
    }
    return outcome{};
  });
}

/// There is nothing to do: erased data gives back its space by itself.
void calls::answer(const pb::DefragmentRequest&, pb::DefragmentResponse&,
                   const done_callback& on_done) {
  on_done({});
}

} // namespace quorate::etcd
