// etcd's Cluster service: translates member operations into membership intents and announcements.
#include "service/etcd/rpc/roster.hpp"
#include "service/etcd/rpc/state.hpp"

#include <algorithm>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace quorate::etcd {

namespace {

/// Limits the retries after conflicts with concurrent membership changes.
constexpr int roster_write_attempts_max = 10;

template <class Response>
void add_members_to_response(Response& response, const std::vector<pb::Member>& all) {
  for (const auto& each : all)
    *response.add_members() = each;
}

/// Maps a membership error to a gRPC status. If a safety guard refused the change, its message is
/// kept, because the message names the guard and a remedy.
outcome membership_outcome_of(const error& failure) {
  if (failure.code == errc::unknown_node)
    return error_outcome(status_code::not_found, texts::member_unknown);
  if (failure.code == errc::not_caught_up)
    return error_outcome(status_code::failed_precondition, texts::learner_not_ready);
  return failure.code < errc::unknown_node
           ? outcome_of(failure)
           : outcome{status_code::failed_precondition, "etcdserver: " + to_string(failure)};
}

template <class T>
outcome membership_outcome_of(const result<T>& change) {
  return change ? outcome{} : membership_outcome_of(change.error());
}

/// Runs `change(context)` on the blocking thread. On success, adds the member list to the response.
template <class State, class Response, class Change>
void run_membership_change(const std::shared_ptr<State>& state, Response& response,
                           done_callback on_done, Change change) {
  state->context->blocking_tasks.run([state, &response, change, on_done = std::move(on_done)] {
    auto& context = *state->context;
    if (!context.backend().membership)
      return on_done(error_outcome(status_code::not_found, texts::member_unknown));
    if (auto changed = change(context); !changed)
      return on_done(std::move(changed));
    add_members_to_response(response, context.members.fetch_uncached());
    context.headers.fill(*response.mutable_header());
    on_done({});
  });
}

/// Reads, modifies and writes the roster. `decide(roster&)` runs again after a conflict.
template <class Decide>
outcome change_roster(const member_list& members, Decide decide) {
  for (int attempt = 0; attempt < roster_write_attempts_max; ++attempt) {
    const auto before = members.read_roster();
    if (!before)
      return outcome_of(before.error());
    auto after = before->members;
    if (auto decided = decide(after); !decided)
      return decided;
    const auto written = members.write_roster(*before, after);
    if (written || written.error().code != errc::precondition_failed)
      return membership_outcome_of(written);
  }
  return error_outcome(status_code::resource_exhausted, texts::too_many_requests);
}

/// Returns the member's node id, or zero if the member is unknown or has not started.
result<node_id> resolve_member_id(const member_list& members, std::uint64_t member) {
  if (const auto id = node_id_of_member(member))
    return id;
  const auto found = members.read_roster();
  if (!found)
    return found.error();
  const auto* row = found->members.find_node(member);
  return row != nullptr ? row->record.id : node_id{};
}

template <class Request>
std::vector<std::string> peer_urls_of(const Request& request) {
  return {request.peerurls().begin(), request.peerurls().end()};
}

outcome add_member(rpc_context& context, const pb::MemberAddRequest& request, pb::Member& added) {
  *added.mutable_peerurls() = request.peerurls();
  return change_roster(context.members, [&](roster& members) {
    const auto* known = members.find_node_by_url(peer_urls_of(request));
    if (known != nullptr && known->record.state == node_state::standby) {
      added.set_id(etcd_member_id(known->record.id));
      auto membership = *context.backend().membership;
      return membership_outcome_of(membership.activate(known->record.id));
    }
    added.set_id(provisional_member_id(std::random_device{}()));
    return members.add_member(added.id(), peer_urls_of(request), request.islearner());
  });
}

/// Promotes a learner. The cluster's target size is raised only if a dry run shows that the leader
/// accepts the promotion. The controller may fill the new vacancy with another learner first, so
/// the voters are then set explicitly.
outcome promote_member(rpc_context& context, std::uint64_t member) {
  auto membership = *context.backend().membership;
  std::vector<node_id> wanted;
  auto has_room = change_roster(context.members, [&](roster& members) {
    wanted.clear();
    auto decided = members.promote(member);
    if (!decided || members.find_node(member)->role == node_role::voter)
      return decided;
    wanted = members.voters();
    wanted.push_back(members.find_node(member)->record.id);
    return membership_outcome_of(membership.dry_run().reconfigure(wanted));
  });
  if (!has_room || wanted.empty())
    return has_room;
  return membership_outcome_of(membership.reconfigure(std::move(wanted)));
}

/// Checks whether a node may be removed now. A dead voter may always be removed, since that costs
/// no fault tolerance.
outcome check_member_removable(membership_client& membership, const roster& all, node_id node) {
  auto if_live = all.check_live_voter_removal(node);
  if (if_live)
    return {};
  const auto health = membership.check_health();
  if (!health)
    return outcome_of(health.error());
  const bool is_live = std::any_of(health->nodes.begin(), health->nodes.end(),
                                   [&](const auto& x) { return x.node == node && x.written; });
  return is_live ? if_live : outcome{};
}

/// Removes a member. Ignores `min_members`, because etcd's procedure for replacing a member may
/// start with the removal. The leader still requires a live quorum.
outcome remove_member(rpc_context& context, std::uint64_t member) {
  const auto before = context.members.read_roster();
  if (!before)
    return outcome_of(before.error());
  const auto* row = before->members.find_node(member);
  const auto node = row != nullptr ? row->record.id : node_id_of_member(member);
  if (!node)
    return change_roster(context.members,
                         [&](roster& all) { return all.cancel_member_add(member); });
  auto membership = *context.backend().membership;
  if (auto allowed = check_member_removable(membership, before->members, node); !allowed)
    return allowed;
  if (const auto target = before->members.target_size_after_removal(node);
      target != before->members.target_size()) {
    // Park the node, then lower the target size, then remove the node. Lowering the target first
    // would demote another voter, and removing the node first might halt this endpoint.
    if (const auto parked = membership.park(node, true); !parked)
      return membership_outcome_of(parked);
    auto lowered = change_roster(context.members, [&](roster& all) {
      all.lower_target_size(node, target);
      return outcome{};
    });
    if (!lowered)
      return lowered;
  }
  return membership_outcome_of(membership.remove(node, true));
}

/// Serves a linearizable MemberList. It starts with an asynchronous read, so that waiting for a
/// quorum does not occupy the thread for blocking tasks.
template <class State>
void list_members_linearizably(const std::shared_ptr<State>& state, client store,
                               pb::MemberListResponse& response, const done_callback& on_done) {
  const auto fetch = [state, &response, on_done] {
    const auto all = state->context->members.fetch_linearizable();
    if (!all)
      return on_done(outcome_of(all.error()));
    state->context->headers.fill(*response.mutable_header(), revision{});
    add_members_to_response(response, *all);
    on_done({});
  };
  store.get(member_announcements_key, read_level::linearizable,
            [state, fetch, on_done](const auto& read) {
              if (!read)
                return on_done(outcome_of(read.error()));
              state->context->blocking_tasks.run(fetch);
            });
}

} // namespace

void rpc_service::handle(const pb::MemberListRequest& request, pb::MemberListResponse& response,
                         done_callback on_done) {
  auto& context = *state_->context;
  if (request.linearizable() && context.backend().membership) {
    const auto& store = context.next_client();
    return list_members_linearizably(
      state_, call_limits_ ? store.with_limits(*call_limits_) : store, response, on_done);
  }
  const auto fill = [&response](auto& shared, const auto& all) {
    shared.headers.fill(*response.mutable_header(), revision{}); // etcd also sends revision 0.
    add_members_to_response(response, all);
  };
  if (const auto known = context.members.cached_members()) {
    fill(context, *known);
    return on_done({});
  }
  context.blocking_tasks.run([self = state_, fill, on_done = std::move(on_done)] {
    fill(*self->context, self->context->members.fetch());
    on_done({});
  });
}

void rpc_service::handle(const pb::MemberAddRequest& request, pb::MemberAddResponse& response,
                         done_callback on_done) {
  auto fill_added_member = [&response, on_done = std::move(on_done)](outcome added) {
    for (const auto& each : response.members())
      if (each.id() == response.member().id())
        *response.mutable_member() = each;
    on_done(std::move(added));
  };
  run_membership_change(state_, response, std::move(fill_added_member), [&](rpc_context& context) {
    return add_member(context, request, *response.mutable_member());
  });
}

void rpc_service::handle(const pb::MemberRemoveRequest& request, pb::MemberRemoveResponse& response,
                         done_callback on_done) {
  run_membership_change(state_, response, std::move(on_done), [&request](rpc_context& context) {
    return remove_member(context, request.id());
  });
}

void rpc_service::handle(const pb::MemberUpdateRequest& request, pb::MemberUpdateResponse& response,
                         done_callback on_done) {
  run_membership_change(state_, response, std::move(on_done), [&request](rpc_context& context) {
    return change_roster(context.members, [&](roster& all) {
      return all.update_peer_urls(request.id(), peer_urls_of(request));
    });
  });
}

void rpc_service::handle(const pb::MemberPromoteRequest& request,
                         pb::MemberPromoteResponse& response, done_callback on_done) {
  run_membership_change(state_, response, std::move(on_done), [&request](rpc_context& context) {
    return promote_member(context, request.id());
  });
}

void rpc_service::handle(const pb::MoveLeaderRequest& request, pb::MoveLeaderResponse& response,
                         done_callback on_done) {
  state_->context->blocking_tasks.run(
    [self = state_, &request, &response, on_done = std::move(on_done)] {
      auto& context = *self->context;
      if (const auto own = context.backend().status(); own && own->leader != own->id)
        return on_done(error_outcome(status_code::failed_precondition, "etcdserver: not leader"));
      const auto id = resolve_member_id(context.members, request.targetid());
      if (!id || !*id || !context.backend().membership)
        return on_done(
          error_outcome(status_code::failed_precondition, "etcdserver: bad leader transferee"));
      auto membership = *context.backend().membership;
      const auto transferred = membership.transfer_leadership(*id);
      if (!transferred)
        return on_done(
          transferred.error().code == errc::unknown_node
            ? error_outcome(status_code::failed_precondition, "etcdserver: bad leader transferee")
            : membership_outcome_of(transferred.error()));
      context.headers.fill(*response.mutable_header());
      on_done({});
    });
}

} // namespace quorate::etcd
