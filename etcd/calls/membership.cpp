// The service Cluster. Nodes of quorate join by themselves, so some requests of etcd's operators
// are refused with a text that says how quorate does it.
#include "etcd/calls/members.hpp"
#include "etcd/calls/state.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::etcd {

namespace {

template <class Response>
void list(Response& response, const std::vector<pb::Member>& all) {
  for (const auto& each : all)
    *response.add_members() = each;
}

outcome refusal_with_advice(const std::string& advice) {
  return {status_code::failed_precondition, "etcdserver: " + advice};
}

/// If a guard of the lifecycle refuses the change, its own message says which one, and what would
/// help.
outcome outcome_of_change(const error& failure) {
  return failure.code == errc::unknown_node ? refusal(status_code::not_found, texts::member_unknown)
         : failure.code < errc::unknown_node ? outcome_of(failure)
                                             : refusal_with_advice(to_string(failure));
}

/// Null: no node has that number.
const node_record* record_of(const nodes_view& nodes, std::uint64_t member) {
  const auto found = std::find_if(nodes.rows.begin(), nodes.rows.end(), [&](const node_row& x) {
    return x.record.id == node_of(member);
  });
  return found != nodes.rows.end() ? &found->record : nullptr;
}

} // namespace

void calls::answer(const pb::MemberListRequest&, pb::MemberListResponse& response,
                   done_callback on_done) {
  auto& context = *state_->context;
  const auto fill = [&response](auto& shared, const auto& all) {
    shared.headers.fill(*response.mutable_header(), revision{}); // As etcd does.
    list(response, all);
  };
  if (const auto known = context.members.cached()) {
    fill(context, *known);
    return on_done({});
  }
  context.blocking_tasks.run([self = state_, fill, on_done = std::move(on_done)] {
    fill(*self->context, self->context->members.fetch());
    on_done({});
  });
}

void calls::answer(const pb::MemberAddRequest& request, pb::MemberAddResponse& response,
                   done_callback on_done) {
  state_->context->blocking_tasks.run(
    [self = state_, &request, &response, on_done = std::move(on_done)] {
      auto& context = *self->context;
      context.members.fetch();
      const auto& rows = context.members.nodes().rows;
      const auto found = std::find_if(rows.begin(), rows.end(), [&](const node_row& x) {
        return std::any_of(request.peerurls().begin(), request.peerurls().end(),
                           [&](const auto& url) { return address_of(url) == x.record.address; });
      });
      if (found == rows.end() || !context.backend().membership)
        return on_done(refusal_with_advice(
          "nodes join by themselves: start the new one with `quorate serve --seeds` "
          "and the address of a member"));
      if (found->record.state != node_state::standby)
        return on_done(
          refusal(status_code::failed_precondition, "etcdserver: Peer URLs already exists"));
      auto membership = *context.backend().membership;
      const auto id = found->record.id;
      if (const auto activated = membership.activate(id); !activated)
        return on_done(outcome_of_change(activated.error()));
      context.members.invalidate();
      const auto all = context.members.fetch();
      context.headers.fill(*response.mutable_header());
      list(response, all);
      for (const auto& each : all)
        if (each.id() == member_number(id))
          *response.mutable_member() = each;
      on_done({});
    });
}

void calls::answer(const pb::MemberRemoveRequest& request, pb::MemberRemoveResponse& response,
                   done_callback on_done) {
  state_->context->blocking_tasks.run(
    [self = state_, &request, &response, on_done = std::move(on_done)] {
      auto& context = *self->context;
      const auto id = node_of(request.id());
      if (!id || !context.backend().membership)
        return on_done(refusal(status_code::not_found, texts::member_unknown));
      auto membership = *context.backend().membership;
      // Below `min_members`, too: etcd's way to replace a member begins so. A majority has to live.
      if (const auto removed = membership.remove(id, true); !removed)
        return on_done(outcome_of_change(removed.error()));
      context.members.invalidate();
      context.headers.fill(*response.mutable_header());
      list(response, context.members.fetch());
      on_done({});
    });
}

void calls::answer(const pb::MemberUpdateRequest& request, pb::MemberUpdateResponse& response,
                   done_callback on_done) {
  state_->context->blocking_tasks.run(
    [self = state_, &request, &response, on_done = std::move(on_done)] {
      auto& context = *self->context;
      context.members.invalidate();
      const auto all = context.members.fetch();
      const auto* found = record_of(context.members.nodes(), request.id());
      if (found == nullptr)
        return on_done(refusal(status_code::not_found, texts::member_unknown));
      if (request.peerurls_size() != 1 || address_of(request.peerurls(0)) != found->address)
        return on_done(refusal_with_advice(
          "a node says by itself where it is reached: start it anew with `quorate serve "
          "--advertise`"));
      context.headers.fill(*response.mutable_header());
      list(response, all);
      on_done({});
    });
}

void calls::answer(const pb::MemberPromoteRequest& request, pb::MemberPromoteResponse&,
                   done_callback on_done) {
  state_->context->blocking_tasks.run([self = state_, &request, on_done = std::move(on_done)] {
    const auto all = self->context->members.fetch();
    const auto found = std::find_if(all.begin(), all.end(),
                                    [&](const pb::Member& x) { return x.id() == request.id(); });
    if (found == all.end())
      return on_done(refusal(status_code::not_found, texts::member_unknown));
    if (!found->islearner())
      return on_done(
        refusal(status_code::failed_precondition, "etcdserver: can only promote a learner member"));
    if (const auto* record = record_of(self->context->members.nodes(), request.id());
        record != nullptr && record->state == node_state::standby)
      return on_done(refusal_with_advice(
        "the node is parked: let it join with `quorate node activate " + record->name + '`'));
    on_done(refusal_with_advice(
      "a learner becomes a member by itself as soon as it has caught up and the target "
      "has room: raise that with `quorate target`"));
  });
}

void calls::answer(const pb::MoveLeaderRequest& request, pb::MoveLeaderResponse& response,
                   done_callback on_done) {
  state_->context->blocking_tasks.run(
    [self = state_, &request, &response, on_done = std::move(on_done)] {
      auto& context = *self->context;
      if (const auto own = context.backend().status(); own && own->leader != own->id)
        return on_done(refusal(status_code::failed_precondition, "etcdserver: not leader"));
      const auto id = node_of(request.targetid());
      if (!id || !context.backend().membership)
        return on_done(
          refusal(status_code::failed_precondition, "etcdserver: bad leader transferee"));
      auto membership = *context.backend().membership;
      const auto transferred = membership.transfer_leadership(id);
      if (!transferred)
        return on_done(
          transferred.error().code == errc::unknown_node
            ? refusal(status_code::failed_precondition, "etcdserver: bad leader transferee")
            : outcome_of_change(transferred.error()));
      context.headers.fill(*response.mutable_header());
      on_done({});
    });
}

} // namespace quorate::etcd
