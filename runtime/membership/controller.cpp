#include "runtime/membership/controller.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/intents.hpp"
#include "runtime/membership/policy.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

namespace {

/// Throttles the policy, which may scan all node rows on every tick: after an evaluation that finds
/// nothing to do, the controller waits 1 ms per this many rows (100 ms with 10,000 nodes).
constexpr std::uint64_t policy_scan_rows_per_ms = 100;

/// Returns whether the same change may succeed on a later retry. Other refusals are final.
bool is_transient_refusal(errc refusal) {
  return refusal == errc::transition_in_flight || refusal == errc::transfer_in_progress
         || refusal == errc::not_leader || refusal == errc::base_differs
         || refusal == errc::overloaded;
}

} // namespace

controller::controller(controller_settings options) : options_(options) {
  // nop
}

void controller::handle(const controller_input& input, outputs& out) {
  std::visit([&](const auto& x) { on(x, out); }, input);
}

// -- leadership -----------------------------------------------------------------------------------

void controller::on(const leadership_gained& event, outputs& out) {
  QUORATE_CHECK(event.nodes != nullptr && event.self);
  auto loaded = nodes_config::load(*event.nodes);
  QUORATE_CHECK(loaded, "version", event.nodes->version.value);
  config_ = std::move(loaded).value();
  observations_.reset(event.self, event.now_ms, options_.liveness_window_ms, event.log_time_ms);
  active_ = true;
  term_ = event.leader_term;
  next_policy_run_ms_ = 0;
  node_updates_.clear();
  change_in_flight_.reset();
  leader_transfer_deadline_ms_.reset();
  leader_transfer_timed_out_ = false;
  refusals_ = {};
  start_next_change(out);
}

void controller::on(const leadership_lost& event, outputs& out) {
  active_ = false;
  auto not_leader = make_error(errc::not_leader);
  not_leader.leader = event.leader;
  not_leader.leader_address = event.leader_address;
  if (change_in_flight_) {
    // The next leader may still commit the proposed change, so its outcome is unknown. A retry with
    // the same op id learns the outcome.
    if (change_in_flight_->intent_token) {
      auto unknown = not_leader;
      if (!mutated(mutant::lost_intent_called_refused))
        unknown.code = errc::outcome_unknown;
      unknown.message = std::string{message_of(errc::outcome_unknown)};
      reply_to_intent(*change_in_flight_->intent_token, {std::move(unknown), false, {}}, out);
    }
    for (auto& waiting : change_in_flight_->registrations)
      refuse_registration(waiting.reply_to, not_leader, out);
  }
  for (const auto& waiting : operator_requests_)
    reply_to_intent(waiting.token, {not_leader, false, {}}, out);
  for (const auto& waiting : registrations_.take_all())
    refuse_registration(waiting.reply_to, not_leader, out);
  operator_requests_.clear();
  node_updates_.clear();
  change_in_flight_.reset();
  leader_transfer_deadline_ms_.reset();
  leader_transfer_timed_out_ = false;
}

// -- events ---------------------------------------------------------------------------------------

void controller::on(const delta_applied& event, outputs& out) {
  if (!active_)
    return;
  QUORATE_CHECK(event.change != nullptr);
  const auto moves = config_.moves_of(*event.change);
  auto applied = config_.apply(*event.change);
  QUORATE_CHECK(applied, to_string(applied.error()));
  observations_.advance_clock(event.now_ms);
  observations_.advance_log_time(config_.log_time_ms());
  for (const auto& m : moves) {
    if (m.to == position::removed)
      observations_.remove_node(m.id);
    else if (m.from == position::unknown)
      observations_.record_registration(m.id);
    else if (m.from != m.to)
      observations_.reset_progress(m.id);
  }
  has_new_updates_ = !node_updates_.empty();
  // Entering and leaving a joint configuration are one transition, so reply only after leaving.
  if (!config_.is_joint())
    complete_change_in_flight(out);
  start_next_change(out);
}

void controller::on(const change_proposed& event, outputs& out) {
  if (!active_ || !change_in_flight_ || event.refusal.code == errc::none)
    return;
  auto returned = std::move(*change_in_flight_);
  change_in_flight_.reset();
  const auto& op = returned.change.op;
  const auto node = op.named.empty() ? node_id{} : op.named.front();
  record_refusal({op.event, event.refusal, op.by, op.op, node, {}, 0}, out);
  // Evaluate pending node updates again; they may have been part of the refused change.
  has_new_updates_ = !node_updates_.empty();
  if (!is_transient_refusal(event.refusal.code)) {
    if (op.event == lifecycle_event::update)
      node_updates_.clear(); // Nodes whose rows are still outdated report again.
    if (returned.intent_token)
      reply_to_intent(*returned.intent_token, {event.refusal, false, config_.version()}, out);
    for (const auto& waiting : returned.registrations)
      refuse_registration(waiting.reply_to, event.refusal, out);
    return;
  }
  // The change never reached the log, so requeue its requests at the front for the next tick.
  if (returned.intent_token)
    operator_requests_.push_front({*returned.intent_token, std::move(returned.request)});
  for (auto it = returned.registrations.rbegin(); it != returned.registrations.rend(); ++it)
    registrations_.push_front(std::move(*it));
}

void controller::on(const nodes_seen& x, outputs&) {
  if (active_)
    observations_.record_report(x);
}

void controller::on(const intent_received& event, outputs& out) {
  if (!active_)
    return reply_to_intent(event.token, {make_error(errc::not_leader), false, {}}, out);
  if (operator_requests_.size() >= limits::queued_operator_intents_max)
    return reply_to_intent(event.token, {make_error(errc::overloaded), false, {}}, out);
  operator_requests_.push_back({event.token, event.request});
  start_next_change(out);
}

void controller::on(const controller_tick& event, outputs& out) {
  if (!active_)
    return;
  observations_.advance_clock(event.now_ms);
  observations_.advance_log_time(event.log_time_ms);
  if (leader_transfer_deadline_ms_ && observations_.now_ms() >= *leader_transfer_deadline_ms_) {
    leader_transfer_deadline_ms_.reset();
    leader_transfer_timed_out_ = true;
    if (!operator_requests_.empty())
      record_refusal(operator_requests_.front().request,
                     make_error(errc::no_successor,
                                "no member took over leadership in time; the change continues."),
                     out);
  }
  start_next_change(out);
}

// -- one transition at a time ---------------------------------------------------------------------

void controller::start_next_change(outputs& out) {
  // No change starts during a joint configuration. The driver completes a joint change that this
  // leader has inherited.
  while (active_ && !change_in_flight_ && !leader_transfer_deadline_ms_ && !config_.is_joint())
    if (!process_next_intent(out) && !try_propose_registrations(out)
        && !try_propose_node_updates(out) && !try_propose_automatic_change(out))
      return;
}

bool controller::process_next_intent(outputs& out) {
  if (operator_requests_.empty())
    return false;
  auto decision = evaluate_intent(config_, observations_, operator_requests_.front().request);
  if (decision.deferred)
    return false;
  if (decision.is_preparation) {
    propose({std::move(decision.change), {}, {}, {}}, out);
    return true;
  }
  if (!decision.reply && !leader_transfer_timed_out_
      && transfer_leadership_if_needed(decision.change, out))
    return true; // The intent stays queued until leadership is lost or the transfer times out.
  auto waiting = std::move(operator_requests_.front());
  operator_requests_.pop_front();
  leader_transfer_timed_out_ = false;
  if (!decision.reply) {
    if (mutated(mutant::intent_answered_early))
      reply_to_intent(waiting.token, {{}, true, decision.change.version()}, out);
    propose({std::move(decision.change), waiting.token, std::move(waiting.request), {}}, out);
    return true;
  }
  if (decision.reply->refusal.code != errc::none)
    record_refusal(waiting.request, decision.reply->refusal, out);
  reply_to_intent(waiting.token, std::move(*decision.reply), out);
  return true;
}

bool controller::try_propose_automatic_change(outputs& out) {
  if (observations_.now_ms() < next_policy_run_ms_)
    return false;
  const auto proposed = next_transition(config_, observations_);
  if (!proposed) {
    next_policy_run_ms_ = observations_.now_ms() + config_.rows().size() / policy_scan_rows_per_ms;
    return false;
  }
  auto planned = make_plan(config_, *proposed, observations_);
  if (!planned) {
    record_refusal({proposed->event,
                    planned.error(),
                    proposed->initiated_by,
                    {},
                    proposed->target_nodes.front(),
                    {},
                    0},
                   out);
    return false;
  }
  QUORATE_CHECK(!planned->is_noop, "event", static_cast<int>(proposed->event));
  propose({std::move(planned->change), {}, {}, {}}, out);
  return true;
}

bool controller::transfer_leadership_if_needed(const delta& change, outputs& out) {
  const auto next_leader = pick_next_leader(config_, observations_, change);
  if (!next_leader)
    // No transfer is made: either the leader remains a voter, or no voter can take over and the
    // leader removes itself (Raft thesis, 4.2.2).
    return false;
  leader_transfer_deadline_ms_ = observations_.now_ms() + options_.leader_transfer_timeout_ms;
  out.push_back(hand_over{next_leader, term_});
  return true;
}

void controller::propose(pending_change next, outputs& out) {
  QUORATE_CHECK(!change_in_flight_);
  out.push_back(propose_change{std::make_shared<const delta>(next.change), term_});
  change_in_flight_ = std::move(next);
}

void controller::complete_change_in_flight(outputs& out) {
  if (!change_in_flight_)
    return;
  const auto done = std::move(*change_in_flight_);
  change_in_flight_.reset();
  // The config version is predictable: while this node leads, the only changes are this
  // controller's own, plus one entry to leave each joint configuration.
  const auto expected = done.change.version().value + (done.change.outgoing.empty() ? 0 : 1);
  QUORATE_CHECK(config_.version().value == expected, "version", config_.version().value, "expected",
                expected);
  if (done.intent_token)
    reply_to_intent(*done.intent_token, {{}, true, config_.version()}, out);
  for (const auto& waiting : done.registrations) {
    const auto* row = config_.find_by_storage_id(waiting.request.storage);
    QUORATE_CHECK(row != nullptr, "name", waiting.request.name);
    accept_registration(waiting.reply_to, *row, out);
  }
}

void controller::reply_to_intent(request_token token, reconfigure_reply reply, outputs& out) {
  out.push_back(intent_answered{token, std::move(reply)});
}

void controller::record_refusal(refused refusal, outputs& out) {
  refusal.log_time_ms = log_time_ms(config_, observations_);
  refusals_.add(to_refusal_record(refusal));
  out.push_back(std::move(refusal));
}

void controller::record_refusal(const reconfigure_request& request, const error& reason,
                                outputs& out) {
  const auto proposed = to_proposal(request, config_, observations_);
  const auto node = proposed.target_nodes.empty() ? node_id{} : proposed.target_nodes.front();
  record_refusal({proposed.event, reason, proposed.initiated_by, proposed.op, node, {}, 0}, out);
}

} // namespace quorate::membership
