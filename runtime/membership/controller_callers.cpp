// The controller's handling of registrations, re-registrations after a disk loss, node updates,
// stop requests and operator queries.
#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/answers/explain.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/controller.hpp"
#include "runtime/membership/handover.hpp"
#include "runtime/membership/intents.hpp"
#include "runtime/membership/node_kinds.hpp"
#include "runtime/membership/registrations.hpp"

#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::membership {

// -- nodes ----------------------------------------------------------------------------------------

void controller::on(const registration_received& event, outputs& out) {
  if (!active_)
    return refuse_registration(event.reply_to, make_error(errc::not_leader), out);
  if (registrations_.size() >= limits::registrations_waiting_max)
    return refuse_registration(event.reply_to, make_error(errc::overloaded), out);
  if (registrations_.push_back({event.reply_to, event.request}))
    start_next_change(out);
  // Tell a queued node to wait; otherwise thousands of nodes would keep retrying.
  if (!registrations_.empty())
    refuse_registration(event.reply_to, make_error(errc::transition_in_flight), out);
}

/// Queues a node's report of a changed address, version or labels. The node repeats the report
/// until the nodes config matches, so no update is lost when the leader changes.
void controller::on(const node_news& update, outputs& out) {
  if (!active_ || !row_updated_from_report(config_, update))
    return;
  const auto known = node_updates_.find(update.id);
  if (known != node_updates_.end() && known->second.boot == update.boot
      && known->second.address == update.address && known->second.versions == update.versions
      && known->second.zone == update.zone && known->second.client_url == update.client_url)
    return; // The same update is already queued.
  node_updates_[update.id] = update;
  has_new_updates_ = true;
  start_next_change(out);
}

/// The controller replies itself, so that no change that it has proposed can contradict the reply.
void controller::on(const stop_requested& event, outputs& out) {
  if (!active_)
    return;
  const bool changes_voters = config_.is_joint()
                              || (change_in_flight_
                                  && change_in_flight_->change.config.voters
                                       != config_.configuration().voters);
  out.push_back(stop_answered{event.reply_to,
                              decide_stop(config_, observations_, event.request, changes_voters)});
}

bool controller::try_propose_registrations(outputs& out) {
  if (registrations_.empty())
    return false;
  pending_change batch;
  proposal proposed;
  proposed.event = lifecycle_event::register_node;
  proposed.initiated_by = initiator::node;
  proposed.reason = "registered";
  registration_batch rows;
  while (!registrations_.empty()
         && proposed.registrations.size() < limits::registrations_per_entry_max) {
    if (is_reregistration(config_, registrations_.front().request)) {
      if (!proposed.registrations.empty())
        break; // A re-registration needs a separate entry, which comes next.
      if (try_propose_reregistration(out))
        return true;
      continue;
    }
    auto waiting = registrations_.take_front();
    const auto* row = config_.find_by_storage_id(waiting.request.storage);
    if (row != nullptr && row->name == waiting.request.name
        && !mutated(mutant::registration_retry_refused)) {
      accept_registration(waiting.reply_to, *row, out);
      continue;
    }
    const auto same = rows.names_by_storage.find(waiting.request.storage);
    if (same != rows.names_by_storage.end() && same->second == waiting.request.name) {
      // A retry gets the same reply as the original.
      batch.registrations.push_back(std::move(waiting));
      continue;
    }
    // Check each registration separately, so that one refusal doesn't fail the whole batch.
    if (auto added = add_registration(config_, waiting.request, rows); !added) {
      record_refusal({lifecycle_event::register_node,
                      added.error(),
                      proposed.initiated_by,
                      {},
                      {},
                      waiting.request.name,
                      0},
                     out);
      refuse_registration(waiting.reply_to, added.error(), out);
      continue;
    }
    proposed.registrations.push_back(waiting.request);
    batch.registrations.push_back(std::move(waiting));
  }
  if (proposed.registrations.empty())
    return false;
  auto planned = make_plan(config_, proposed, observations_);
  QUORATE_CHECK(planned, to_string(planned.error()));
  batch.change = std::move(planned->change);
  propose(std::move(batch), out);
  return true;
}

/// Handles the first queued registration, whose node has lost its disk: assigns a new id, or
/// refuses the node.
bool controller::try_propose_reregistration(outputs& out) {
  auto waiting = registrations_.take_front();
  proposal proposed;
  proposed.event = lifecycle_event::re_register;
  proposed.initiated_by = initiator::node;
  proposed.reason = "came back with an empty disk";
  proposed.registrations = {waiting.request};
  auto planned = make_plan(config_, proposed, observations_);
  if (!planned) {
    record_refusal(
      {proposed.event, planned.error(), proposed.initiated_by, {}, {}, waiting.request.name, 0},
      out);
    const auto& holder = *config_.find_by_name(waiting.request.name);
    refuse_registration(waiting.reply_to, planned.error(), out, waiting.request.storage,
                        may_be_restarted_worker(holder, waiting.request) ? holder.id : node_id{});
    return false;
  }
  pending_change change;
  change.change = std::move(planned->change);
  change.registrations.push_back(std::move(waiting));
  propose(std::move(change), out);
  return true;
}

/// Proposes the pending node updates as one log entry. Members and learners go first, because the
/// feature level rises only after all of them have reported a new build.
bool controller::try_propose_node_updates(outputs& out) {
  if (!has_new_updates_)
    return false;
  has_new_updates_ = false;
  proposal proposed;
  proposed.event = lifecycle_event::update;
  proposed.initiated_by = initiator::node;
  proposed.reason = "moved, or runs another build";
  std::vector<node_news> outsider_updates;
  for (auto it = node_updates_.begin(); it != node_updates_.end();) {
    const auto row = row_updated_from_report(config_, it->second);
    auto valid = row ? check_node_update(config_, *row) : result<void>{};
    if (row && valid) {
      auto& to = config_.role_of(it->first) == node_role::outsider ? outsider_updates
                                                                   : proposed.updates;
      to.push_back(it->second);
      ++it;
      continue;
    }
    if (!valid)
      record_refusal({proposed.event, valid.error(), proposed.initiated_by, {}, it->first, {}, 0},
                     out);
    it = node_updates_.erase(it);
  }
  for (auto& update : outsider_updates)
    if (proposed.updates.size() < limits::registrations_per_entry_max)
      proposed.updates.push_back(std::move(update));
  auto planned = make_plan(config_, proposed, observations_);
  if (!planned || planned->is_noop)
    return false;
  has_new_updates_ = proposed.updates.size() < node_updates_.size();
  propose({std::move(planned->change), {}, {}, {}}, out);
  return true;
}

void controller::accept_registration(const std::string& reply_to, const node_record& row,
                                     outputs& out) {
  out.push_back(registration_answered{
    reply_to, {{}, row.id, config_.identity().cluster, config_.version(), row.storage}});
}

void controller::refuse_registration(const std::string& reply_to, error reason, outputs& out,
                                     storage_id storage, node_id name_holder) {
  register_reply reply{std::move(reason), {}, {}, {}, storage};
  reply.id = name_holder;
  out.push_back(registration_answered{reply_to, std::move(reply)});
}

// -- queries --------------------------------------------------------------------------------------

void controller::on(const question_received& x, outputs& out) {
  out.push_back(question_answered{
    x.token, active_ ? reply_to_query(x) : reject_query(x.what, make_error(errc::not_leader))});
}

ops::question_reply controller::reply_to_query(const question_received& event) const {
  return std::visit(
    [&](const auto& query) -> ops::question_reply {
      if constexpr (std::is_same_v<std::decay_t<decltype(query)>, ops::health_request>)
        return ops::health_reply{{},
                                 make_health_report(config_, observations_.leader(), event.log)};
      else
        return reply_to_query(query);
    },
    event.what);
}

/// Describes the operation that blocks new changes; empty if there is none.
std::string controller::describe_change_in_flight() const {
  if (change_in_flight_)
    return std::string{to_string(change_in_flight_->change.op.event)} + " is in flight, to version "
           + std::to_string(change_in_flight_->change.version().value);
  if (leader_transfer_deadline_ms_)
    return "leadership is being transferred";
  return {};
}

ops::question_reply controller::reply_to_query(const ops::explain_request& query) const {
  auto outcome = explain(config_, observations_, query.node, describe_change_in_flight());
  if (!outcome)
    return ops::explain_reply{outcome.error(), {}};
  return ops::explain_reply{{}, std::move(outcome).value()};
}

/// Returns why the intent at `index` in the queue hasn't been proposed.
std::string controller::intent_wait_reason(std::size_t index) const {
  if (index != 0)
    return "earlier requests";
  if (auto first = describe_change_in_flight(); !first.empty())
    return first;
  if (config_.is_joint())
    return "a joint change must complete first";
  if (evaluate_intent(config_, observations_, operator_requests_[index].request).deferred)
    return describe_intent_deferral(config_, observations_);
  return "the next tick";
}

ops::question_reply controller::reply_to_query(const ops::plan_request&) const {
  auto plan = describe_policy_plan(config_, observations_);
  if (change_in_flight_)
    plan.in_flight = make_change_preview(config_, change_in_flight_->change, {});
  plan.registrations_waiting = registrations_.size();
  for (std::size_t i = 0; i < operator_requests_.size(); ++i)
    plan.intents.push_back({event_of(operator_requests_[i].request.want),
                            operator_requests_[i].request.op, intent_wait_reason(i)});
  if (auto first = describe_change_in_flight(); !first.empty())
    plan.summary = std::move(first) + "; then: " + plan.summary;
  return ops::plan_reply{{}, std::move(plan)};
}

ops::question_reply controller::reply_to_query(const ops::dry_run_request& query) const {
  auto outcome = dry_run(config_, observations_, query.request);
  if (!outcome)
    return ops::dry_run_reply{outcome.error(), {}};
  auto preview = std::move(outcome).value();
  auto first = describe_change_in_flight();
  if (first.empty() && !operator_requests_.empty())
    first = "earlier requests";
  // The preview uses the current config, which may change before the intent is processed.
  if (!first.empty())
    preview.waits_for = preview.waits_for.empty()
                          ? std::move(first)
                          : std::move(first) + "; then: " + preview.waits_for;
  return ops::dry_run_reply{{}, std::move(preview)};
}

/// Returns the status of an operation. Checks the change in flight before the history, because a
/// joint change appears in the history before it is complete.
ops::question_reply controller::reply_to_query(const ops::op_request& query) const {
  op_report out;
  out.op = query.op;
  if (!query.op)
    return ops::op_reply{make_error(errc::invalid_argument, "an op id must not be zero."), {}};
  const auto mark_pending = [&out](lifecycle_event event, std::string waits_for) {
    out.state = op_state::pending;
    out.event = event;
    out.sentence = std::move(waits_for);
  };
  if (change_in_flight_ && change_in_flight_->change.op.op == query.op) {
    mark_pending(change_in_flight_->change.op.event, describe_change_in_flight());
    return ops::op_reply{{}, std::move(out)};
  }
  if (const auto* done = config_.find_transition_by_op(query.op)) {
    out.state = op_state::done;
    out.event = done->event;
    out.version = done->version;
    out.log_time_ms = done->log_time_ms;
    out.sentence = done->why;
    return ops::op_reply{{}, std::move(out)};
  }
  for (std::size_t i = 0; i < operator_requests_.size(); ++i)
    if (operator_requests_[i].request.op == query.op) {
      mark_pending(event_of(operator_requests_[i].request.want), intent_wait_reason(i));
      return ops::op_reply{{}, std::move(out)};
    }
  if (const auto* refused = refusals_.find(query.op)) {
    out.state = op_state::refused;
    out.event = refused->event;
    out.log_time_ms = refused->log_time_ms;
    out.code = refused->code;
    out.sentence = refused->sentence;
  }
  return ops::op_reply{{}, std::move(out)};
}

ops::question_reply controller::reply_to_query(const ops::history_request& query) const {
  return ops::history_reply{{}, select_history(config_, query.filter)};
}

ops::question_reply controller::reply_to_query(const ops::refusals_request&) const {
  return ops::refusals_reply{{}, refusals_.log()};
}

ops::question_reply controller::reply_to_query(const ops::page_request& query) const {
  auto page = make_nodes_page(config_, observations_, query.filter);
  if (!page)
    return ops::page_reply{page.error(), {}};
  return ops::page_reply{{}, std::move(page).value()};
}

} // namespace quorate::membership
