// The public membership client: sends intents to the controller and returns its replies.
#include "quorate/membership_client.hpp"

#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/facade.hpp"
#include "runtime/base/backoff.hpp"

#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>
#include <variant>

namespace quorate {

namespace {

/// Submits one request. The future receives the reply, converted by `convert`.
template <class T, class Convert>
std::future<result<T>> call_async(api::client_handle& handle, client_side::client_request request,
                                  Convert convert) {
  api::reply_promise<T> promise;
  auto future = promise.future();
  if (auto allowed = api::check_not_in_procedure(); !allowed) {
    promise(allowed.error());
    return future;
  }
  handle.submit(std::move(request),
                [promise = std::move(promise), convert](client_side::client_reply x) {
                  if (auto* failed = std::get_if<error>(&x))
                    promise(std::move(*failed));
                  else
                    promise(convert(std::move(x)));
                });
  return future;
}

/// Submits one request and waits for the converted reply.
template <class T, class Convert>
result<T> call_and_wait(api::client_handle& handle, client_side::client_request request,
                        Convert convert) {
  if (auto allowed = api::check_may_block(); !allowed)
    return allowed.error();
  return call_async<T>(handle, std::move(request), convert).get();
}

result<membership_change> to_membership_change(client_side::client_reply from) {
  auto* reply = std::get_if<membership::reconfigure_reply>(&from);
  if (reply == nullptr)
    return unexpected_reply_error();
  if (reply->refusal.code != errc::none)
    return std::move(reply->refusal);
  return membership_change{reply->changed, reply->version};
}

result<nodes_view> to_nodes_view(client_side::client_reply from) {
  auto* boxed = std::get_if<base::boxed<ops::nodes_reply>>(&from);
  if (boxed == nullptr)
    return unexpected_reply_error();
  auto* reply = &**boxed;
  if (reply->refusal.code != errc::none)
    return std::move(reply->refusal);
  return std::move(reply->nodes);
}

/// Extracts the part of a reply that is returned to the user.
template <class Reply, class T>
result<T> extract_reply_field(client_side::client_reply from, T Reply::*field) {
  auto* boxed = std::get_if<base::boxed<ops::question_reply>>(&from);
  auto* reply = boxed != nullptr ? std::get_if<Reply>(&**boxed) : nullptr;
  if (reply == nullptr)
    return unexpected_reply_error();
  if (reply->refusal.code != errc::none)
    return std::move(reply->refusal);
  return std::move(reply->*field);
}

template <class Reply, class T>
std::future<result<T>> query_async(api::client_handle& handle, ops::question request,
                                   T Reply::*field) {
  return call_async<T>(handle, std::move(request), [field](client_side::client_reply x) {
    return extract_reply_field(std::move(x), field);
  });
}

template <class Reply, class T>
result<T> query_and_wait(api::client_handle& handle, ops::question request, T Reply::*field) {
  if (auto allowed = api::check_may_block(); !allowed)
    return allowed.error();
  return query_async(handle, std::move(request), field).get();
}

result<nodes_view> query_nodes_and_wait(api::client_handle& handle) {
  if (auto allowed = api::check_may_block(); !allowed)
    return allowed.error();
  return query_nodes(handle).get();
}

result<leadership_change> move_leadership(membership_client::state& from, node_id new_leader,
                                          bool dry_run) {
  // The transfer request names the current leader, so a retry has no effect once leadership has
  // moved.
  const auto before = query_and_wait(from.handle(), ops::plan_request{}, &ops::plan_reply::plan);
  if (!before)
    return before.error();
  const auto old_leader = before->leader;
  return call_and_wait<leadership_change>(
    from.handle(), ops::transfer_request{old_leader, new_leader, dry_run},
    [old_leader](client_side::client_reply answer) -> result<leadership_change> {
      auto* reply = std::get_if<ops::transfer_reply>(&answer);
      if (reply == nullptr)
        return unexpected_reply_error();
      if (reply->refusal.code != errc::none)
        return std::move(reply->refusal);
      return leadership_change{reply->leader != old_leader, reply->leader};
    });
}

/// Reads the node table in pages, and starts over if the table's version changes between pages.
result<nodes_view> read_nodes_in_pages(api::client_handle& handle) {
  constexpr int attempts_max = 5;
  for (int i = 0; i < attempts_max; ++i) {
    ops::page_request request;
    request.filter.parked = request.filter.waiting = true;
    nodes_view out;
    do {
      auto page = query_and_wait(handle, request, &ops::page_reply::page);
      if (!page)
        return page.error();
      auto& part = page->nodes;
      if (!request.filter.after) {
        out = std::move(part);
      } else if (part.version == out.version) {
        std::move(part.rows.begin(), part.rows.end(), std::back_inserter(out.rows));
        std::move(part.labels.begin(), part.labels.end(), std::back_inserter(out.labels));
      } else {
        break;
      }
      request.filter.after = page->next;
    } while (request.filter.after);
    if (request.filter.after)
      continue;
    auto history = query_and_wait(handle, ops::history_request{}, &ops::history_reply::transitions);
    if (!history)
      return history.error();
    for (auto& change : *history)
      if (change.version <= out.version)
        out.history.push_back(std::move(change));
    return out;
  }
  return make_error(errc::version_differs,
                    "the node table changed during every attempt to read it.");
}

bool all_voters_wrote_health_entry(const health_report& x) {
  return std::all_of(x.nodes.begin(), x.nodes.end(),
                     [](const member_health& one) { return one.written || !one.voter; });
}

membership::replaced_fate to_message(replaced_becomes fate) {
  switch (fate) {
  case replaced_becomes::auto_join:
    return membership::replaced_fate::auto_join;
  case replaced_becomes::removed:
    return membership::replaced_fate::removed;
  case replaced_becomes::standby:
    break;
  }
  return membership::replaced_fate::standby;
}

result<membership_change> submit_membership_intent(membership_client::state& from,
                                                   membership::intent intent, op_id op) {
  membership::reconfigure_request request;
  request.op = op ? op : from.generate_op_id();
  request.want = std::move(intent);
  op = request.op;
  auto done = call_and_wait<membership_change>(from.handle(), std::move(request),
                                               to_membership_change);
  if (done)
    done->op = op;
  return done;
}

/// Builds a request to pause the membership controller. A negative duration is sent as 0, which is
/// rejected as out of range.
membership::pause_intent make_pause_intent(std::chrono::milliseconds duration,
                                           std::string requester) {
  return {static_cast<std::uint64_t>(std::max<std::int64_t>(duration.count(), 0)),
          std::move(requester)};
}

result<intent_preview> preview_intent(membership_client::state& from, membership::intent intent) {
  ops::dry_run_request request;
  request.request.op = from.generate_op_id();
  request.request.want = std::move(intent);
  return query_and_wait(from.handle(), std::move(request), &ops::dry_run_reply::preview);
}

} // namespace

membership_client::membership_client(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

result<membership_change> membership_client::park(node_id node, bool force, op_id op) {
  return submit_membership_intent(*state_, membership::park_intent{node, force}, op);
}

result<membership_change> membership_client::activate(node_id node, op_id op) {
  return submit_membership_intent(*state_, membership::activate_intent{node}, op);
}

result<membership_change> membership_client::remove(node_id node, bool force, op_id op) {
  return submit_membership_intent(*state_, membership::remove_intent{node, force}, op);
}

result<membership_change> membership_client::replace(node_id old_member, node_id new_member,
                                                     replaced_becomes fate, op_id op) {
  return submit_membership_intent(
    *state_, membership::replace_intent{old_member, new_member, to_message(fate)}, op);
}

result<membership_change> membership_client::reconfigure(std::vector<node_id> members, bool force,
                                                         op_id op) {
  return submit_membership_intent(*state_,
                                  membership::reconfigure_intent{std::move(members), force}, op);
}

result<membership_change> membership_client::set_target(std::uint32_t target_members,
                                                        bool allow_even, op_id op) {
  return submit_membership_intent(*state_,
                                  membership::set_target_intent{target_members, allow_even}, op);
}

result<membership_change> membership_client::set_policy(const policy_change& change, op_id op) {
  return submit_membership_intent(*state_, membership::set_policy_intent{change}, op);
}

result<membership_change> membership_client::pause(std::chrono::milliseconds duration,
                                                   std::string requester, op_id op) {
  return submit_membership_intent(*state_, make_pause_intent(duration, std::move(requester)), op);
}

result<membership_change> membership_client::resume(op_id op) {
  return submit_membership_intent(*state_, membership::resume_intent{}, op);
}

result<leadership_change> membership_client::transfer_leadership(node_id to) {
  return move_leadership(*state_, to, false);
}

op_id membership_client::new_op_id() {
  return state_->generate_op_id();
}

result<nodes_view> membership_client::nodes() {
  auto whole = query_nodes_and_wait(state_->handle());
  if (whole || whole.error().code != errc::response_too_large)
    return whole;
  return read_nodes_in_pages(state_->handle());
}

result<nodes_page> membership_client::find_nodes(const nodes_filter& wanted) {
  return query_and_wait(state_->handle(), ops::page_request{wanted}, &ops::page_reply::page);
}

/// The leader replies immediately, so the client has to wait for the members itself.
result<health_report> membership_client::check_health(std::chrono::milliseconds timeout) {
  using std::chrono::steady_clock;
  const auto until = steady_clock::now() + clamp_timeout(timeout);
  constexpr base::backoff backoff{2, 50};
  auto pause = backoff.next_delay({});
  auto newest = query_and_wait(state_->handle(), ops::health_request{}, &ops::health_reply::health);
  while (newest && !all_voters_wrote_health_entry(*newest) && steady_clock::now() + pause < until) {
    std::this_thread::sleep_for(pause);
    pause = backoff.next_delay(pause);
    auto next = query_and_wait(state_->handle(),
                               ops::health_request{newest->leader_term, newest->entry},
                               &ops::health_reply::health);
    if (!next && next.error().code != errc::deadline_exceeded)
      return next;
    if (!next)
      break; // The overall deadline has passed: use the replies received so far.
    newest = std::move(next);
  }
  return newest;
}

// -- queries --------------------------------------------------------------------------------------

result<explanation> membership_client::explain(node_id node) {
  return query_and_wait(state_->handle(), ops::explain_request{node}, &ops::explain_reply::details);
}

std::future<result<explanation>> membership_client::async_explain(node_id node) {
  return query_async(state_->handle(), ops::explain_request{node}, &ops::explain_reply::details);
}

result<membership_plan> membership_client::plan() {
  return query_and_wait(state_->handle(), ops::plan_request{}, &ops::plan_reply::plan);
}

std::future<result<membership_plan>> membership_client::async_plan() {
  return query_async(state_->handle(), ops::plan_request{}, &ops::plan_reply::plan);
}

result<op_report> membership_client::op(op_id id) {
  return query_and_wait(state_->handle(), ops::op_request{id}, &ops::op_reply::report);
}

result<std::vector<transition>> membership_client::history(const history_filter& wanted) {
  return query_and_wait(state_->handle(), ops::history_request{wanted},
                        &ops::history_reply::transitions);
}

result<refusal_log> membership_client::refusals() {
  return query_and_wait(state_->handle(), ops::refusals_request{}, &ops::refusals_reply::refusals);
}

membership_dry_run membership_client::dry_run() {
  return membership_dry_run{state_};
}

membership_dry_run::membership_dry_run(std::shared_ptr<membership_client::state> from)
  : state_(std::move(from)) {
  // nop
}

result<intent_preview> membership_dry_run::park(node_id node, bool force) {
  return preview_intent(*state_, membership::park_intent{node, force});
}

result<intent_preview> membership_dry_run::activate(node_id node) {
  return preview_intent(*state_, membership::activate_intent{node});
}

result<intent_preview> membership_dry_run::remove(node_id node, bool force) {
  return preview_intent(*state_, membership::remove_intent{node, force});
}

result<intent_preview> membership_dry_run::replace(node_id old_member, node_id new_member,
                                                   replaced_becomes fate) {
  return preview_intent(*state_,
                        membership::replace_intent{old_member, new_member, to_message(fate)});
}

result<intent_preview> membership_dry_run::reconfigure(std::vector<node_id> members, bool force) {
  return preview_intent(*state_, membership::reconfigure_intent{std::move(members), force});
}

result<intent_preview> membership_dry_run::set_target(std::uint32_t target_members,
                                                      bool allow_even) {
  return preview_intent(*state_, membership::set_target_intent{target_members, allow_even});
}

result<intent_preview> membership_dry_run::set_policy(const policy_change& change) {
  return preview_intent(*state_, membership::set_policy_intent{change});
}

result<intent_preview> membership_dry_run::pause(std::chrono::milliseconds duration,
                                                 std::string requester) {
  return preview_intent(*state_, make_pause_intent(duration, std::move(requester)));
}

result<intent_preview> membership_dry_run::resume() {
  return preview_intent(*state_, membership::resume_intent{});
}

result<leadership_change> membership_dry_run::transfer_leadership(node_id to) {
  return move_leadership(*state_, to, true);
}

std::future<result<nodes_view>> query_nodes(api::client_handle& handle) {
  return call_async<nodes_view>(handle, ops::nodes_request{}, to_nodes_view);
}

} // namespace quorate
