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

/// Searching for a node to admit scans all rows, and repeats every tick until one is found. Large
/// clusters therefore evaluate the policy less often: every 100 ms with 10,000 nodes.
constexpr std::uint64_t policy_rows_per_ms_max = 100;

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
  observed_.reset(event.self, event.now_ms, options_.live_window_ms, event.log_time_ms);
  active_ = true;
  term_ = event.leader_term;
  policy_due_ms_ = 0;
  node_updates_.clear();
  in_flight_.reset();
  hand_over_until_ms_.reset();
  hand_over_failed_ = false;
  refusals_ = {};
  advance(out);
}

void controller::on(const leadership_lost& event, outputs& out) {
  active_ = false;
  auto not_leader = make_error(errc::not_leader);
  not_leader.leader = event.leader;
  not_leader.leader_address = event.leader_address;
  if (in_flight_) {
    // The next leader may still commit the proposed change, so its outcome is unknown. A retry with
    // the same op id learns the outcome.
    if (in_flight_->intent) {
      auto unknown = not_leader;
      if (!mutated(mutant::lost_intent_called_refused))
        unknown.code = errc::outcome_unknown;
      unknown.message = std::string{sentence(errc::outcome_unknown)};
      reply_to_intent(*in_flight_->intent, {std::move(unknown), false, {}}, out);
    }
    for (auto& waiting : in_flight_->registrations)
      refuse_registration(waiting.reply_to, not_leader, out);
  }
  for (const auto& waiting : intents_)
    reply_to_intent(waiting.token, {not_leader, false, {}}, out);
  for (const auto& waiting : registrations_.take_all())
    refuse_registration(waiting.reply_to, not_leader, out);
  intents_.clear();
  node_updates_.clear();
  in_flight_.reset();
  hand_over_until_ms_.reset();
  hand_over_failed_ = false;
}

// -- events ---------------------------------------------------------------------------------------

void controller::on(const delta_applied& event, outputs& out) {
  if (!active_)
    return;
  QUORATE_CHECK(event.change != nullptr);
  const auto moves = config_.moves_of(*event.change);
  auto applied = config_.apply(*event.change);
  QUORATE_CHECK(applied, to_string(applied.error()));
  observed_.advance(event.now_ms);
  observed_.advance_log_time(config_.log_time_ms());
  for (const auto& m : moves) {
    if (m.to == position::removed)
      observed_.remove(m.id);
    else if (m.from == position::unknown)
      observed_.record_registration(m.id);
    else if (m.from != m.to)
      observed_.reset_progress(m.id);
  }
  has_new_updates_ = !node_updates_.empty();
  // Entering and leaving a joint configuration are one transition, so reply only after leaving.
  if (!config_.joint())
    reply_to_pending(out);
  advance(out);
}

void controller::on(const change_proposed& event, outputs& out) {
  if (!active_ || !in_flight_ || event.refusal.code == errc::none)
    return;
  auto returned = std::move(*in_flight_);
  in_flight_.reset();
  const auto& op = returned.change.op;
  const auto node = op.named.empty() ? node_id{} : op.named.front();
  refuse({op.event, event.refusal, op.by, op.op, node, {}, 0}, out);
  // The updates were part of the refused change, or were queued after it.
  has_new_updates_ = !node_updates_.empty();
  if (!is_transient_refusal(event.refusal.code)) {
    if (op.event == lifecycle_event::update)
      node_updates_.clear(); // Nodes whose rows are still outdated report again.
    if (returned.intent)
      reply_to_intent(*returned.intent, {event.refusal, false, config_.version()}, out);
    for (const auto& waiting : returned.registrations)
      refuse_registration(waiting.reply_to, event.refusal, out);
    return;
  }
  // The change never reached the log, so requeue its requests at the front for the next tick.
  if (returned.intent)
    intents_.push_front({*returned.intent, std::move(returned.request)});
  for (auto it = returned.registrations.rbegin(); it != returned.registrations.rend(); ++it)
    registrations_.push_front(std::move(*it));
}

void controller::on(const nodes_seen& x, outputs&) {
  if (active_)
    observed_.add(x);
}

void controller::on(const intent_received& event, outputs& out) {
  if (!active_)
    return reply_to_intent(event.token, {make_error(errc::not_leader), false, {}}, out);
  if (intents_.size() >= limits::queued_operator_intents_max)
    return reply_to_intent(event.token, {make_error(errc::overloaded), false, {}}, out);
  intents_.push_back({event.token, event.request});
  advance(out);
}

void controller::on(const controller_tick& event, outputs& out) {
  if (!active_)
    return;
  observed_.advance(event.now_ms);
  observed_.advance_log_time(event.log_time_ms);
  if (hand_over_until_ms_ && observed_.now_ms() >= *hand_over_until_ms_) {
    hand_over_until_ms_.reset();
    hand_over_failed_ = true;
    if (!intents_.empty())
      refuse(intents_.front().request,
             make_error(errc::no_successor,
                        "no member took over leadership in time; the change continues."),
             out);
  }
  advance(out);
}

// -- one transition at a time ---------------------------------------------------------------------

void controller::advance(outputs& out) {
  // The driver completes a joint change inherited from another leader; no other change starts until
  // then.
  while (active_ && !in_flight_ && !hand_over_until_ms_ && !config_.joint())
    if (!try_intent(out) && !try_registrations(out) && !try_node_updates(out) && !try_policy(out))
      return;
}

bool controller::try_intent(outputs& out) {
  if (intents_.empty())
    return false;
  auto decision = evaluate_intent(config_, observed_, intents_.front().request);
  if (decision.deferred)
    return false;
  if (!decision.reply && !hand_over_failed_ && hand_over_first(decision.change, out))
    return true; // Resumes when leadership is lost or the transfer times out.
  auto waiting = std::move(intents_.front());
  intents_.pop_front();
  hand_over_failed_ = false;
  if (!decision.reply) {
    if (mutated(mutant::intent_answered_early))
      reply_to_intent(waiting.token, {{}, true, decision.change.version()}, out);
    propose({std::move(decision.change), waiting.token, std::move(waiting.request), {}}, out);
    return true;
  }
  if (decision.reply->refusal.code != errc::none)
    refuse(waiting.request, decision.reply->refusal, out);
  reply_to_intent(waiting.token, std::move(*decision.reply), out);
  return true;
}

bool controller::try_policy(outputs& out) {
  if (observed_.now_ms() < policy_due_ms_)
    return false;
  const auto proposed = next_transition(config_, observed_);
  if (!proposed) {
    policy_due_ms_ = observed_.now_ms() + config_.rows().size() / policy_rows_per_ms_max;
    return false;
  }
  auto planned = make_plan(config_, *proposed, observed_);
  if (!planned) {
    refuse({proposed->event,
            planned.error(),
            proposed->initiated_by,
            {},
            proposed->subjects.front(),
            {},
            0},
           out);
    return false;
  }
  QUORATE_CHECK(!planned->is_noop, "event", static_cast<int>(proposed->event));
  propose({std::move(planned->change), {}, {}, {}}, out);
  return true;
}

bool controller::hand_over_first(const delta& change, outputs& out) {
  const auto next_leader = successor(config_, observed_, change);
  if (!next_leader)
    // The leader stays, or no current voter can take over and the leader removes itself (Raft
    // thesis, 4.2.2).
    return false;
  hand_over_until_ms_ = observed_.now_ms() + options_.hand_over_ms;
  out.push_back(hand_over{next_leader, term_});
  return true;
}

void controller::propose(pending_change next, outputs& out) {
  QUORATE_CHECK(!in_flight_);
  out.push_back(propose_change{std::make_shared<const delta>(next.change), term_});
  in_flight_ = std::move(next);
}

void controller::reply_to_pending(outputs& out) {
  if (!in_flight_)
    return;
  const auto done = std::move(*in_flight_);
  in_flight_.reset();
  // During one leadership, only this controller's changes and their leave-joint entries are
  // applied.
  const auto expected = done.change.version().value + (done.change.outgoing.empty() ? 0 : 1);
  QUORATE_CHECK(config_.version().value == expected, "version", config_.version().value, "expected",
                expected);
  if (done.intent)
    reply_to_intent(*done.intent, {{}, true, config_.version()}, out);
  for (const auto& waiting : done.registrations) {
    const auto* row = config_.find_storage(waiting.request.storage);
    QUORATE_CHECK(row != nullptr, "name", waiting.request.name);
    accept_registration(waiting.reply_to, *row, out);
  }
}

void controller::reply_to_intent(request_token token, reconfigure_reply reply, outputs& out) {
  out.push_back(intent_answered{token, std::move(reply)});
}

void controller::refuse(refused refusal, outputs& out) {
  refusal.log_time_ms = log_time_ms(config_, observed_);
  refusals_.add(record_of(refusal));
  out.push_back(std::move(refusal));
}

void controller::refuse(const reconfigure_request& request, const error& reason, outputs& out) {
  const auto proposed = to_proposal(request, config_, observed_);
  const auto node = proposed.subjects.empty() ? node_id{} : proposed.subjects.front();
  refuse({proposed.event, reason, proposed.initiated_by, proposed.op, node, {}, 0}, out);
}

} // namespace quorate::membership
