// What the controller does for those who come to it: nodes that register, lost their disk or have
// news, and whoever has a question.
#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/answers/answers.hpp"
#include "runtime/membership/answers/explain.hpp"
#include "runtime/membership/controller.hpp"
#include "runtime/membership/intents.hpp"
#include "runtime/membership/registrations.hpp"

#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::membership {

// -- nodes ----------------------------------------------------------------------------------------

void controller::on(const registration_received& x, outputs& out) {
  if (!active_)
    return refuse_registration(x.reply_to, make_error(errc::not_leader), out);
  if (registrations_.size() >= limits::registrations_waiting_max)
    return refuse_registration(x.reply_to, make_error(errc::overloaded), out);
  if (registrations_.push_back({x.reply_to, x.request}))
    advance(out);
  // A node that has to wait is told so, or thousands would ask again and again.
  if (!registrations_.empty())
    refuse_registration(x.reply_to, make_error(errc::transition_in_flight), out);
}

/// A node repeats it as long as its row says something else, so nothing is lost with a leader.
void controller::on(const node_news& x, outputs& out) {
  if (!active_ || !updated_row(config_, x))
    return;
  const auto known = news_.find(x.id);
  if (known != news_.end() && known->second.boot == x.boot && known->second.address == x.address
      && known->second.versions == x.versions && known->second.zone == x.zone
      && known->second.client_url == x.client_url)
    return; // It waits for others.
  news_[x.id] = x;
  news_fresh_ = true;
  advance(out);
}

bool controller::try_registrations(outputs& out) {
  if (registrations_.empty())
    return false;
  pending batch;
  proposal want;
  want.event = lifecycle_event::register_node;
  want.by = initiator::node;
  want.why = "registered";
  new_nodes rows;
  while (!registrations_.empty()
         && want.registrations.size() < limits::registrations_per_entry_max) {
    if (takes_over(config_, registrations_.front().request)) {
      if (!want.registrations.empty())
        break; // It has an entry of its own, the next one.
      if (try_return(out))
        return true;
      continue;
    }
    auto waiting = registrations_.take();
    const auto* row = config_.find_storage(waiting.request.storage);
    if (row != nullptr && row->name == waiting.request.name
        && !mutated(mutant::registration_retry_refused)) {
      accept_registration(waiting.reply_to, *row, out);
      continue;
    }
    const auto same = rows.storages.find(waiting.request.storage);
    if (same != rows.storages.end() && same->second == waiting.request.name) {
      batch.registrations.push_back(std::move(waiting)); // A retry gets the answer of the first.
      continue;
    }
    // Each is checked alone first: one that is refused must not take the others with it.
    if (auto alone = add_registration(config_, waiting.request, rows); !alone) {
      refuse(
        {lifecycle_event::register_node, alone.error(), want.by, {}, {}, waiting.request.name, 0},
        out);
      refuse_registration(waiting.reply_to, alone.error(), out);
      continue;
    }
    want.registrations.push_back(waiting.request);
    batch.registrations.push_back(std::move(waiting));
  }
  if (want.registrations.empty())
    return false;
  auto planned = make_plan(config_, want, seen_);
  QUORATE_CHECK(planned, to_string(planned.error()));
  batch.change = std::move(planned->change);
  propose(std::move(batch), out);
  return true;
}

/// The node in front has lost its disk: it comes back under a new id, or is refused.
bool controller::try_return(outputs& out) {
  auto waiting = registrations_.take();
  proposal want;
  want.event = lifecycle_event::re_register;
  want.by = initiator::node;
  want.why = "came back with an empty disk";
  want.registrations = {waiting.request};
  auto planned = make_plan(config_, want, seen_);
  if (!planned) {
    refuse({want.event, planned.error(), want.by, {}, {}, waiting.request.name, 0}, out);
    refuse_registration(waiting.reply_to, planned.error(), out);
    return false;
  }
  pending change;
  change.change = std::move(planned->change);
  change.registrations.push_back(std::move(waiting));
  propose(std::move(change), out);
  return true;
}

/// All that is known goes into one entry, of members and learners first: `update` is open as soon
/// as each of those has told of a build that knows it.
bool controller::try_news(outputs& out) {
  if (!news_fresh_)
    return false;
  news_fresh_ = false;
  proposal want;
  want.event = lifecycle_event::update;
  want.by = initiator::node;
  want.why = "moved, or runs another build";
  std::vector<node_news> others;
  for (auto it = news_.begin(); it != news_.end();) {
    const auto row = updated_row(config_, it->second);
    auto fits = row ? check_news(config_, *row) : result<void>{};
    if (row && fits) {
      auto& to = config_.role_of(it->first) == node_role::outsider ? others : want.news;
      to.push_back(it->second);
      ++it;
      continue;
    }
    if (!fits)
      refuse({want.event, fits.error(), want.by, {}, it->first, {}, 0}, out);
    it = news_.erase(it);
  }
  for (auto& one : others)
    if (want.news.size() < limits::registrations_per_entry_max)
      want.news.push_back(std::move(one));
  auto planned = make_plan(config_, want, seen_);
  if (!planned || planned->already)
    return false; // `update` is closed yet: the news waits for the others.
  news_fresh_ = want.news.size() < news_.size();
  propose({std::move(planned->change), {}, {}, {}}, out);
  return true;
}

void controller::accept_registration(const std::string& reply_to, const node_record& row,
                                     outputs& out) {
  out.push_back(registration_answered{
    reply_to, {{}, row.id, config_.identity().cluster, config_.version(), row.storage}});
}

void controller::refuse_registration(const std::string& reply_to, error why, outputs& out) {
  out.push_back(registration_answered{reply_to, {std::move(why), {}, {}, {}, {}}});
}

// -- questions ------------------------------------------------------------------------------------

void controller::on(const question_received& x, outputs& out) {
  out.push_back(question_answered{
    x.token, active_ ? answer_to(x) : turn_down(x.what, make_error(errc::not_leader))});
}

ops::question_reply controller::answer_to(const question_received& x) const {
  return std::visit(
    [&](const auto& what) -> ops::question_reply {
      if constexpr (std::is_same_v<std::decay_t<decltype(what)>, ops::health_request>)
        return ops::health_reply{{}, health_of(config_, seen_.leader(), x.log)};
      else
        return answer_to(what);
    },
    x.what);
}

/// What has to end before anything new begins; empty if nothing has.
std::string controller::under_way() const {
  if (in_flight_)
    return std::string{to_string(in_flight_->change.op.event)} + " is in flight, to version "
           + std::to_string(in_flight_->change.version().value);
  if (hand_over_until_ms_)
    return "leadership is being transferred";
  return {};
}

ops::question_reply controller::answer_to(const ops::explain_request& what) const {
  auto told = explain(config_, seen_, what.node, under_way());
  if (!told)
    return ops::explain_reply{told.error(), {}};
  return ops::explain_reply{{}, std::move(told).value()};
}

/// Why the intent at this place of the queue isn't proposed.
std::string controller::waits_for(std::size_t place) const {
  if (place != 0)
    return "earlier requests";
  if (auto first = under_way(); !first.empty())
    return first;
  if (config_.joint())
    return "a joint change must complete first";
  if (judge_intent(config_, seen_, intents_[place].request).held)
    return ignorance_text(config_, seen_);
  return "the next tick";
}

ops::question_reply controller::answer_to(const ops::plan_request&) const {
  auto plan = next_steps(config_, seen_);
  if (in_flight_)
    plan.in_flight = preview(config_, in_flight_->change, {});
  plan.registrations_waiting = registrations_.size();
  for (std::size_t i = 0; i < intents_.size(); ++i)
    plan.intents.push_back(
      {event_of(intents_[i].request.want), intents_[i].request.op, waits_for(i)});
  if (auto first = under_way(); !first.empty())
    plan.summary = std::move(first) + "; then: " + plan.summary;
  return ops::plan_reply{{}, std::move(plan)};
}

ops::question_reply controller::answer_to(const ops::dry_run_request& question) const {
  auto told = dry_run(config_, seen_, question.what);
  if (!told)
    return ops::dry_run_reply{told.error(), {}};
  auto preview = std::move(told).value();
  auto first = under_way();
  if (first.empty() && !intents_.empty())
    first = "earlier requests";
  // It is judged by the config as it is, which may be another one when its turn comes.
  if (!first.empty())
    preview.waits_for = preview.waits_for.empty()
                          ? std::move(first)
                          : std::move(first) + "; then: " + preview.waits_for;
  return ops::dry_run_reply{{}, std::move(preview)};
}

/// What is under way comes first: a joint change is in the history before it is left.
ops::question_reply controller::answer_to(const ops::op_request& question) const {
  op_report out;
  out.op = question.op;
  if (!question.op)
    return ops::op_reply{make_error(errc::invalid_argument, "an op id must not be zero."), {}};
  const auto pend = [&out](lifecycle_event event, std::string waits_for) {
    out.state = op_state::pending;
    out.event = event;
    out.sentence = std::move(waits_for);
  };
  if (in_flight_ && in_flight_->change.op.op == question.op) {
    pend(in_flight_->change.op.event, under_way());
    return ops::op_reply{{}, std::move(out)};
  }
  if (const auto* done = config_.find_op(question.op)) {
    out.state = op_state::done;
    out.event = done->event;
    out.version = done->version;
    out.log_time_ms = done->log_time_ms;
    out.sentence = done->why;
    return ops::op_reply{{}, std::move(out)};
  }
  for (std::size_t i = 0; i < intents_.size(); ++i)
    if (intents_[i].request.op == question.op) {
      pend(event_of(intents_[i].request.want), waits_for(i));
      return ops::op_reply{{}, std::move(out)};
    }
  if (const auto* refused = refusals_.find(question.op)) {
    out.state = op_state::refused;
    out.event = refused->event;
    out.log_time_ms = refused->log_time_ms;
    out.code = refused->code;
    out.sentence = refused->sentence;
  }
  return ops::op_reply{{}, std::move(out)};
}

ops::question_reply controller::answer_to(const ops::history_request& what) const {
  return ops::history_reply{{}, select(config_, what.wanted)};
}

ops::question_reply controller::answer_to(const ops::refusals_request&) const {
  return ops::refusals_reply{{}, refusals_.log()};
}

ops::question_reply controller::answer_to(const ops::page_request& what) const {
  auto page = page_of(config_, seen_, what.wanted);
  if (!page)
    return ops::page_reply{page.error(), {}};
  return ops::page_reply{{}, std::move(page).value()};
}

} // namespace quorate::membership
